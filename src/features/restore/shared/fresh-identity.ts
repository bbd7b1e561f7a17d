import { defineError } from '#core/errors.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import { SET_ASIDE_ALLOWED } from '#core/restore/notes/run.ts';

/** Asks a person. `found` says which data has another identity than the backup. */
export type AskSetAside = (found: string) => Promise<boolean>;

export const FreshIdentity = defineError('FreshIdentity', 'refused', (found: string) => [
  `${found}: either the node has started empty and made itself a new identity, or the config names another node`,
  'If it has started empty, run this again with --set-aside: what it has made is kept under another name.',
]);

/** Only a person can tell a node that came back empty from another one of the same name. */
export async function assertMaySetAside(found: string, ask: AskSetAside | undefined): Promise<void> {
  if ((await ask?.(found)) !== true) throw new FreshIdentity(found);
}

/** A yes counts for the whole recovery, but only for that identity. */
export const rememberSetAside =
  (ask: AskSetAside | undefined, notes: RunNotes): AskSetAside =>
  async (found) => {
    if (!notes.has(SET_ASIDE_ALLOWED, found) && (await ask?.(found)) === true)
      notes.set(SET_ASIDE_ALLOWED, found, true);
    return notes.has(SET_ASIDE_ALLOWED, found);
  };
