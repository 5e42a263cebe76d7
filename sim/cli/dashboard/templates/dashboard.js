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

const NO_DASHBOARD = "The dashboard does not answer. Start sim dashboard again, and open the address that it prints.";
const GONE = 410, NEEDS_CONSENT = 409;

// What was not seen just now is not shown: it may no longer be true.
const withdraw = (part, text) => {
  delete part.shown;
  part.replaceChildren(Object.assign(document.createElement("p"), { className: "problem", textContent: text }));
};

// Without a stack or a dashboard, the page has nothing but this text.
const absent = document.getElementById("absent");
const tellAbsence = (text) => {
  if (absent.textContent !== text) absent.textContent = text;
  absent.hidden = !text;
  if (text) log.close();
};

const refresh = async (part) => {
  const asked = (part.asked = (part.asked ?? 0) + 1);
  part.waiting = true;
  let text = NO_DASHBOARD, answer = null;
  try {
    const begun = await fetch(`parts/${part === logLines ? "log" : part.dataset.part}${choices(part)}`);
    text = await begun.text();
    answer = begun;
  } catch { /* `text` has the message */ }
  if (asked !== part.asked) return; // another choice was made meanwhile
  part.waiting = false;
  part.failed = !answer?.ok;
  part.seenAt = Date.now();
  if (part.failed) withdraw(part, text);
  else show(part, text);
  if (part.dataset.part !== "broken") return;
  tellAbsence(!answer || answer.status === GONE ? text : "");
  if (answer?.ok && answer.headers.get("sim-layout") !== document.body.dataset.layout) location.reload();
};

const part = (name) => document.querySelector(`[data-part="${name}"]`);

// A part without a period is fetched until it has arrived: one lost request must not leave it empty.
const RETRY_S = 2, PATIENCE_S = 10;
const parts = [...document.querySelectorAll("[data-part]")];
const periodS = (part) => Number(part.dataset.every);
const refreshIfDue = (part) => (periodS(part) || part.failed) && !document.hidden && !part.waiting && refresh(part);
for (const each of parts) {
  refresh(each);
  setInterval(refreshIfDue, (periodS(each) || RETRY_S) * 1000, each);
}

// An answer may hang, and a hidden tab asks for none.
const withdrawOld = () => {
  for (const each of parts) {
    const isOld = Date.now() - each.seenAt > (periodS(each) + PATIENCE_S) * 1000;
    if (each.shown && isOld) withdraw(each, "Not known: waiting for an answer.");
  }
};
setInterval(withdrawOld, 1000);
document.addEventListener("visibilitychange", () => (withdrawOld(), parts.forEach(refreshIfDue)));

document.addEventListener("change", ({ target: choice }) => {
  if (choice.name !== "fault") return;
  const targets = choice.form.elements.target, chosen = targets.value;
  const names = choice.selectedOptions[0].dataset.targets.split(" ");
  targets.replaceChildren(...names.map((name) => new Option(name, name, false, name === chosen)));
});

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
  const fields = new URLSearchParams(new FormData(form));
  const send = () => fetch(form.action, { method: "POST", body: fields });
  try {
    let answer = await send();
    if (answer.status === NEEDS_CONSENT) {
      if (!confirm(await answer.text())) return;
      fields.set("yes", "on");
      answer = await send();
    }
    if (!answer.ok) alert(await answer.text());
  } catch {
    tellAbsence(NO_DASHBOARD);
  }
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
