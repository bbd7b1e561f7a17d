import { renderRemedy, type Setup } from '#core/checks/remedy.ts';

/** Adds the console's config or vault to the commands in a text. */
export const createAdviceRenderer =
  (setup: Setup) =>
  (text: string): string =>
    renderRemedy(text, setup).remedy;

/** A line of a fenced block. */
const COMMAND_LINE = /^( *)ledgerhold (.+)$/gm;

/** Like `createAdviceRenderer`, for a runbook's Markdown. */
export function renderRunbook(markdown: string, setup: Setup): string {
  const withBlocks = markdown.replace(
    COMMAND_LINE,
    (_line, indent: string, words: string) => indent + setup.formatCommand(words),
  );
  // A runbook says itself who can do each step.
  return renderRemedy(withBlocks, { ...setup, kind: 'config' }).remedy;
}
