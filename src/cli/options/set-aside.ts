import type { AskSetAside } from '#features/restore/shared/fresh-identity.ts';
import type { CliContext } from '../command.ts';

export const SET_ASIDE_OPTION = [
  '--set-aside',
  'confirm that the node has started empty with a new identity; what it has made is kept',
] as const;

/** Without the option or a terminal, the answer is no. */
export const createSetAsideQuestion =
  (ask: CliContext['ask'], isConfirmed = false): AskSetAside =>
  async (found) => {
    const question = `Another identity is in the way: ${found}.\nHas the node started empty, so that this can be set aside? It is kept. (yes/no) `;
    return isConfirmed || /^y(es)?$/i.test((await ask?.(question)) ?? '');
  };
