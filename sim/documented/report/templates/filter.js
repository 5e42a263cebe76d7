// Two filters: scenarios by name, claim, verdict or reason, and servers of the diagram with their connections.
(() => {
  const bar = document.getElementById("filter"), box = bar.querySelector("input"), status = bar.querySelector("output");
  const rows = [...document.querySelectorAll(".scenario, .failure")].map((row) => [row, row.dataset.words.toLowerCase()]);
  const sections = [...document.querySelectorAll("main > section")].filter((s) => s.querySelector(".scenario, .failure"));
  const folds = [...document.querySelectorAll(".fold")].map((fold) => [fold, fold.open]);
  const show = () => {
    const words = box.value.toLowerCase().split(/\s+/).filter(Boolean);
    let shown = 0;
    for (const [row, text] of rows) {
      row.hidden = !words.every((word) => text.includes(word));
      shown += !row.hidden;
    }
    for (const section of sections) section.hidden = !section.querySelector(".scenario:not([hidden]), .failure:not([hidden])");
    for (const [fold, wasOpen] of folds) fold.open = wasOpen || words.length > 0;
    status.textContent = words.length ? `${shown} of ${rows.length}` : `${rows.length} scenarios`;
  };
  // A link's target may be filtered out, inside a closed fold, or a section that has only folds.
  const open = (hash) => {
    const target = hash && document.getElementById(decodeURIComponent(hash.slice(1)));
    if (!target) return;
    if (target.closest("[hidden]")) { box.value = ""; show(); }
    for (let fold = target.closest("details"); fold; fold = fold.parentElement.closest("details")) fold.open = true;
    if (target.matches("section")) target.querySelector(":scope > details")?.setAttribute("open", "");
    target.scrollIntoView();
  };
  box.addEventListener("input", show);
  box.addEventListener("keydown", (key) => { if (key.key === "Escape") { box.value = ""; show(); } });
  addEventListener("hashchange", () => open(location.hash));
  addEventListener("click", (event) => open(event.target.closest("a[href^='#']")?.hash));
  bar.hidden = rows.length < 2;
  show();
  open(location.hash);
})();
(() => {
  const bar = document.getElementById("server-filter");
  if (!bar) return;
  const box = bar.querySelector("input"), diagram = bar.parentElement;
  const servers = [...diagram.querySelectorAll(".server")], links = [...diagram.querySelectorAll(".link")];
  box.addEventListener("input", () => {
    const words = box.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = servers.filter((server) => words.every((word) => server.textContent.toLowerCase().includes(word)));
    const found = new Set(matches.map((server) => server.dataset.name)), shown = new Set(found);
    for (const link of links) {
      const ends = link.dataset.ends.split(" "), connected = ends.some((end) => found.has(end));
      link.classList.toggle("dim", !connected);
      if (connected) for (const end of ends) shown.add(end);
    }
    for (const server of servers) server.classList.toggle("dim", !shown.has(server.dataset.name));
  });
  bar.hidden = false;
})();
