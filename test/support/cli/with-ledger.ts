import { jest } from '@jest/globals';
import type { SetLedger } from '#protocols/contracts/ledger.ts';
import type { runCli } from './cli.ts';

const LIST = '../../../src/protocols/ledgers.ts';

/** Loads the command line with one more ledger registered. Call it before anything else imports the command line. */
export async function loadCliWithLedger(ledger: SetLedger): Promise<typeof runCli> {
  const { ledgers } = await import(LIST);
  jest.unstable_mockModule(LIST, () => ({ ledgers: [...ledgers, ledger] }));
  return (await import('./cli.ts')).runCli;
}
