// Each part of the page is fetched by itself, so that one that is slow holds up no other.
const log = document.getElementById("log");

const choices = (part) => {
  const form = document.querySelector(".choices[data-for]");
  return ["board", "choices"].includes(part.dataset.part) ? `?${new URLSearchParams(new FormData(form))}` : "";
};

// Returns a function that focuses this element, or the one that has taken its place in a refreshed part.
const refocusing = (element) => {
  const part = element.closest("[data-part]");
  const focusable = () => [...(part?.querySelectorAll("a, button, select, summary, [tabindex]") ?? [])];
  const place = focusable().indexOf(element);
  return () => (element.isConnected ? element : document.getElementById(element.id) ?? focusable()[place])?.focus({ preventScroll: true });
};

// Keeps focus and open folds. A command's output stays scrolled to its newest line.
const show = (part, html) => {
  if (part.shown === html) return;
  const refocus = part.contains(document.activeElement) ? refocusing(document.activeElement) : null;
  const folds = [...part.querySelectorAll("details")].map((details) => [details.id, details.open]);
  part.innerHTML = part.shown = html;
  for (const [id, open] of folds) document.getElementById(id)?.toggleAttribute("open", open);
  for (const output of part.querySelectorAll("#printed pre")) output.scrollTop = output.scrollHeight;
  refocus?.();
};

const refresh = async (part) => {
  const asked = (part.asked = (part.asked ?? 0) + 1);
  part.waiting = true;
  let text = "The dashboard does not answer. Is sim dashboard still running?", good = false;
  try {
    const answer = await fetch(`parts/${part.dataset.part}${choices(part)}`);
    text = await answer.text();
    good = answer.ok;
  } catch { /* `text` has the message */ }
  if (asked !== part.asked) return; // another choice was made meanwhile
  part.waiting = false;
  part.classList.toggle("stale", !good && Boolean(part.shown));
  part.title = good ? "" : text;
  if (good) show(part, text);
  else if (!part.shown) part.innerHTML = "", part.append(Object.assign(document.createElement("p"), { className: "problem", textContent: text }));
};

const part = (name) => document.querySelector(`[data-part="${name}"]`);

for (const each of document.querySelectorAll("[data-part]")) {
  refresh(each);
  const every = Number(each.dataset.every);
  if (every) setInterval(() => document.hidden || each.waiting || refresh(each), every * 1000);
}

document.addEventListener("change", async (event) => {
  if (!event.target.closest("[data-for]")) return;
  if (event.target.name === "board") {
    part("choices").replaceChildren();
    part("choices").shown = "";
    refresh(part("choices"));
  }
  refresh(part("board"));
});

document.addEventListener("submit", async (event) => {
  event.preventDefault();
  const form = event.target;
  if (form.dataset.confirm && !confirm(form.dataset.confirm)) return;
  const answer = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
  if (!answer.ok) alert(await answer.text());
  refresh(part("command"));
});

const readLog = async (path, name) => {
  log.dataset.path = path;
  log.querySelector("h2").textContent = name;
  const answer = await fetch(path);
  const lines = log.querySelector("pre");
  lines.textContent = await answer.text();
  lines.scrollTop = lines.scrollHeight;
};

document.addEventListener("click", (event) => {
  const button = event.target.closest("button"), { log: server, trace } = button?.dataset ?? {};
  if (server || trace) log.onclose = refocusing(button);
  if (server) log.showModal(), readLog(`logs/${encodeURIComponent(server)}`, server);
  if (trace) log.showModal(), readLog(`traces/${encodeURIComponent(trace)}`, trace);
  if (button?.matches("[data-log-again]")) readLog(log.dataset.path, log.querySelector("h2").textContent);
  if (button?.matches("[data-close]")) log.close();
});
