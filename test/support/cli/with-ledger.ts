import { jest } from '@jest/globals';
import type { SetLedger } from '../../../src/protocols/ledger.ts';
import type { runCli } from './cli.ts';

const LIST = '../../../src/protocols/ledgers.ts';

/** The command line of this process, as if the list of ledgers had one line more. To be called before any import of it. */
export async function loadCliWithLedger(ledger: SetLedger): Promise<typeof runCli> {
  const { ledgers } = await import(LIST);
  jest.unstable_mockModule(LIST, () => ({ ledgers: [...ledgers, ledger] }));
  return (await import('./cli.ts')).runCli;
}
