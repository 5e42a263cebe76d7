// Each part of the page is fetched by itself, so that one that is slow holds up no other.
const log = document.getElementById("log");

const logChoices = log.querySelector("form"), logLines = document.getElementById("log-lines");

const choices = (part) => {
  const form = part === logLines ? logChoices : document.querySelector('.choices[data-for="board"]');
  return part === logLines || ["board", "choices"].includes(part.dataset.part) ? `?${new URLSearchParams(new FormData(form))}` : "";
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
    const answer = await fetch(`parts/${part === logLines ? "log" : part.dataset.part}${choices(part)}`);
    text = await answer.text();
    good = answer.ok;
  } catch { /* `text` has the message */ }
  if (asked !== part.asked) return; // another choice was made meanwhile
  part.waiting = false;
  part.failed = !good;
  part.classList.toggle("stale", !good && Boolean(part.shown));
  part.title = good ? "" : text;
  if (good) show(part, text);
  else if (!part.shown) part.innerHTML = "", part.append(Object.assign(document.createElement("p"), { className: "problem", textContent: text }));
};

const part = (name) => document.querySelector(`[data-part="${name}"]`);

// A part without a period is fetched until it has arrived: one lost request must not leave it empty.
const RETRY_S = 2;
for (const each of document.querySelectorAll("[data-part]")) {
  refresh(each);
  const every = Number(each.dataset.every);
  const due = () => (every || each.failed) && !document.hidden && !each.waiting;
  setInterval(() => due() && refresh(each), (every || RETRY_S) * 1000);
}

document.addEventListener("change", async (event) => {
  if (!event.target.closest('[data-for="board"]')) return;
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
  if (form === logChoices) return;
  if (form.dataset.confirm && !confirm(form.dataset.confirm)) return;
  const answer = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
  if (!answer.ok) alert(await answer.text());
  refresh(part("command"));
});

// A reader who has scrolled up, or selected text, is not disturbed by new lines.
const atEnd = () => logLines.scrollHeight - logLines.scrollTop - logLines.clientHeight < 8;

const readLog = async () => {
  const { server, trace } = logChoices.elements;
  log.querySelector("h2").textContent = trace.value ? `Trace ${trace.value}` : server.value || "All servers";
  await refresh(logLines);
  if (!trace.value) logLines.scrollTop = logLines.scrollHeight;
};

setInterval(() => {
  const follows = log.open && logChoices.elements.follow.checked && !document.hidden;
  if (follows && !logLines.waiting && atEnd() && document.getSelection().isCollapsed) readLog();
}, 2000);

let typing;
logChoices.addEventListener("input", (event) => {
  if (event.target.name === "server") logChoices.elements.trace.value = "";
  clearTimeout(typing);
  typing = setTimeout(readLog, 250);
});

document.addEventListener("click", (event) => {
  const button = event.target.closest("button, [data-log]"), { log: server, trace } = button?.dataset ?? {};
  if (button?.matches("[data-close]")) log.close();
  if (server === undefined && !trace) return;
  event.preventDefault();
  logChoices.reset();
  logChoices.elements.server.value = server ?? "";
  logChoices.elements.trace.value = trace ?? "";
  logLines.innerHTML = logLines.shown = "";
  if (!log.open) log.onclose = refocusing(button), log.showModal();
  readLog();
});
