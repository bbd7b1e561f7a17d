/** For screen and paper. Results are told apart by word and shape too, so that they survive black-and-white print. */
export const REPORT_STYLE = `
:root { --ink: #17212e; --soft: #505c6c; --line: #d3d9e1; --tint: #f4f6f9; --brand: #17365d;
  --met: #14643a; --not-met: #ad1f1f; --unknown: #7d5200; --not-applicable: #505c6c; color-scheme: light; }
* { box-sizing: border-box; print-color-adjust: exact; }
body { margin: 0; background: #e9edf2; color: var(--ink); overflow-wrap: anywhere;
  font: 14px/1.45 system-ui, "Segoe UI", "Helvetica Neue", Arial, sans-serif; font-variant-numeric: tabular-nums; }
main { max-width: 1000px; margin: 24px auto; padding: 32px 56px; background: #fff; border-top: 6px solid var(--brand); }
h1, h2 { font-family: Georgia, "Times New Roman", serif; font-weight: 400; color: var(--brand); line-height: 1.2; }
h1 { margin: 4px 0 6px; font-size: 2.15em; }
h2 { margin: 1.3em 0 .35em; font-size: 1.35em; }
h3 { flex: 1; margin: 0; font-size: 1em; font-weight: 600; }
summary { display: flex; align-items: baseline; gap: 2px 12px; padding: 7px 0; cursor: pointer; list-style: none; }
summary h2 { margin: 0; }
summary .result { width: 8.5em; }
main > details { margin-top: 10px; }
section { border-bottom: 1px solid var(--line); }
section .fold { padding-bottom: 14px; }
section tbody tr:last-child > * { border-bottom: 0; }
.attention p { margin: 0 0 2px; }
p, ul { margin: .4em 0; }
ul { padding-left: 1.2em; }
a { color: inherit; text-decoration: none; }
code, pre { font: .86em/1.4 ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace; }
pre { margin: .6em 0; padding: 10px 12px; background: var(--tint); white-space: pre-wrap; }
.kicker, thead th { font-size: .78em; font-weight: 600; letter-spacing: .06em; text-transform: uppercase; color: var(--soft); }
.period { font-size: 1.15em; }
.soft, td ul { color: var(--soft); }
.verdict { margin: 22px 0; padding: 14px 18px; border-left: 5px solid; background: var(--tint); }
.verdict strong { display: block; font-size: 1.3em; }
.verdict span { color: var(--ink); }
.met { color: var(--met); } .not-met { color: var(--not-met); }
.unknown { color: var(--unknown); } .not-applicable { color: var(--not-applicable); }
.result { font-weight: 600; white-space: nowrap; }
.result svg { width: 1em; height: 1em; margin-right: .35em; vertical-align: -.14em; fill: none; stroke: currentColor; stroke-width: 1.7; }
.basis { padding: 0 .45em; border: 1px solid var(--ink); border-radius: 3px; font-size: .86em; white-space: nowrap; }
.basis-recorded { border-style: dashed; }
.basis-unknown { border: 1px dotted var(--soft); color: var(--soft); font-style: italic; }
dl { display: grid; grid-template-columns: 9.5em minmax(0, 1fr); gap: 4px 16px; margin: .6em 0; }
dt { color: var(--soft); } dd { margin: 0; }
table { width: 100%; margin-top: 8px; border-collapse: collapse; table-layout: fixed; }
th, td { padding: 7px 12px 7px 0; text-align: left; vertical-align: top; border-bottom: 1px solid var(--line); }
thead th { border-bottom: 1.5px solid var(--brand); }
tbody th { font-weight: 600; }
td .result.not-applicable { font-weight: 400; white-space: normal; }
td ul { margin: 2px 0 0; font-size: .93em; }
.control { width: 30%; } .subject { width: 17%; } .outcome { width: 16%; } .grade { width: 12%; }
.cited { margin: 4px 0 0; font-size: .86em; color: var(--soft); }
.cited code { display: block; }
.timeline { display: block; width: 100%; height: 10px; margin: 6px 0 2px; }
.axis { display: flex; justify-content: space-between; font-size: .78em; color: var(--soft); }
.timeline .kept { fill: #a9d3b9; } .timeline .exceeded { fill: var(--not-met); }
.timeline .off { fill: #e3e7ec; } .timeline .unknown { fill: #e9c877; }
@media screen {
  summary::before { content: "▸" / ""; color: var(--soft); }
  details[open] > summary::before, :target summary::before { content: "▾" / ""; }
  :not(:target) > details:not([open]) + .fold { display: none; }
}
@media screen and (max-width: 700px) {
  summary .soft { display: none; } summary .result { width: auto; }
  main { margin: 0; padding: 24px 16px; }
  thead { display: none; }
  tr { display: flex; flex-wrap: wrap; gap: 2px 12px; padding: 8px 0; border-bottom: 1px solid var(--line); }
  th, td { padding: 0; border: 0; } tr > :last-child { width: 100%; }
  dl { display: block; } dd { margin-bottom: 6px; }
}
@page { size: A4; margin: 17mm 16mm 19mm;
  @bottom-right { content: "Page " counter(page) " of " counter(pages); font: 8pt Arial, sans-serif; color: #505c6c; } }
@media print {
  body { background: none; font-size: 9pt; }
  main { max-width: none; margin: 0; padding: 12px 0 0; }
  tr, pre, dl, li, details, .verdict, .criterion { break-inside: avoid; }
  h2, summary, details, .criterion, thead { break-after: avoid; }
}
`;
