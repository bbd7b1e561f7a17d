import { formatRow } from '#cli/demo/summary.ts';

const INDENT = '    │ ';
/** Up to 74 characters that end with a word. A longer word stays whole, so that it can be copied. */
const LINE = /.{1,74}(?: |$)|\S+ ?/g;

/** A step's row, followed by its evidence, in 80 columns. */
export function formatStep(label: string, text: string, evidence: readonly string[] = []): string {
  const lines = evidence.flatMap((each) => each.match(LINE) ?? []);
  return [formatRow(label, text), ...lines.map((line) => INDENT + line.trimEnd())].join('\n');
}
