import { randomUUID } from 'node:crypto';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import type { Notice } from '#core/restore/notices.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { DatabaseHost, HostedServer } from '#test/support/postgres/database-host.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { type Operator, recover } from '#test/support/restore/recover.ts';
import { createSeriesRandom, runDuring } from '../../campaign/moments.ts';
import type { Network } from '../campaign/network.ts';
import { type CreateStorage, NODE, type Workplace } from '../campaign/storage/storage.ts';
import { EXCHANGE, type Exchange, RESUMES, type ReadUpdates } from './exchange.ts';

/** A participant, and somebody else who makes deposits also while it is down. */
export interface DepositLedger {
  /** What a kind of backup needs to know of the participant's database. */
  readonly network: Pick<Network<HostedServer>, 'getName' | 'getServer' | 'replaceServers'>;
  deposit(label: string): Promise<void>;
  /** Also connects it. Does nothing if it runs. */
  startParticipant(): Promise<void>;
  stopParticipant(): Promise<void>;
  readonly readUpdates: ReadUpdates;
}

export type RecoveryResult = Awaited<ReturnType<typeof recover>>;

export const HOLD_STEP = `hold-${NODE}-${EXCHANGE}`;

export const findNotice = ({ notices }: RecoveryResult, code: Notice['code']): Notice | undefined =>
  notices.find((notice) => notice.code === code);

/** Ledgerhold's config and vault for a participant and its exchange, and the people who use them. */
export async function openExchangeSite(
  host: DatabaseHost,
  ledger: DepositLedger,
  exchange: Exchange,
  createStorage: CreateStorage,
) {
  const folder = await mkdtemp(join(host.folder, 'site-'));
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  const network = ledger.network as Network<HostedServer>;
  const storage = await createStorage({ host, network, roles: ['participant'], random: createSeriesRandom(EXCHANGE) });

  const name = `exchange-${randomUUID().slice(0, 8)}`;
  const settings: { resumes: object | undefined } = { resumes: RESUMES };
  async function tryRun(args: readonly string[]) {
    const components = {
      participant: storage.toComponent('participant'),
      [EXCHANGE]: { role: 'app', postgres: { url: exchange.server.url(EXCHANGE) }, ...settings },
    };
    const config = {
      network: name,
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './signing-key.pem' },
      nodes: [{ name: NODE, protocol: 'canton', components }],
    };
    await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
    return runCli(args, { cwd: folder, env: { ...(storage.env ?? host.env), XDG_STATE_HOME: join(folder, 'state') } });
  }
  async function run(args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await tryRun(args);
    if (exit !== 0) throw new Error(`ledgerhold ${args.join(' ')} exited with ${exit}:\n${stdout}${stderr}`);
    return stdout;
  }

  const earlier = { deposits: await exchange.listCredits(), withdrawals: await exchange.listWithdrawals() };
  const { deposits, withdrawals } = earlier;
  async function deposit(): Promise<void> {
    const label = randomUUID();
    await ledger.deposit(label);
    deposits.push(label);
  }
  async function trade(): Promise<void> {
    await deposit();
    withdrawals.push(await exchange.requestWithdrawal());
  }

  /** Makes a last deposit, and waits until the exchange has read that far. */
  async function catchUp(): Promise<string[]> {
    await deposit();
    const read = async () => {
      const credits = await exchange.listCredits();
      return credits.includes(deposits.at(-1) ?? '') ? credits : undefined;
    };
    return pollUntilDefined(read, 'the last credit', 100);
  }

  const usualSteps: Operator = {
    [`stop-${NODE}`]: () => ledger.stopParticipant(),
    [HOLD_STEP]: () => exchange.stop(),
    [`additions-${NODE}`]: () => {},
    [`start-${NODE}`]: () => ledger.startParticipant(),
  };
  const runRecovery = (args: readonly string[], steps: Operator = {}) =>
    recover(tryRun, [...args, '--timeout', '3 minutes', '--stay', '1 second'], { ...usualSteps, ...steps });

  /** The exchange reads on after the backup, so its offset is one that the backup does not have. */
  async function backUpUnderLoad(): Promise<string> {
    await catchUp();
    const { set } = JSON.parse(await runDuring(trade, () => run(['backup', '--json'])));
    for (let count = 0; count < 3; count += 1) await trade();
    await catchUp();
    return set;
  }

  /** Deposits and requests for withdrawals continue throughout. */
  async function loseParticipant(): Promise<RecoveryResult> {
    const set = await backUpUnderLoad();
    const results: RecoveryResult[] = [];
    const workplace: Partial<Workplace> = {
      folder,
      run,
      tryRun,
      recover: async (args, steps) => void results.push(await runRecovery(args, steps)),
    };

    await runDuring(trade, async () => {
      await storage.prepareLoss?.();
      await trade();
      await ledger.stopParticipant();
      await storage.lose();
      await storage.recover({ set, time: '' }, workplace as Workplace);
    });
    const [result] = results;
    if (result === undefined) throw new Error('no recovery has run');
    return result;
  }

  return {
    folder,
    storage,
    settings,
    tryRun,
    run,
    trade,
    runRecovery,
    backUpUnderLoad,
    loseParticipant,
    async resume(result: RecoveryResult): Promise<void> {
      await exchange.setOffset(findNotice(result, 'APP_RESUMES')?.offset);
      exchange.start();
    },
    async expectEachDepositOnce(): Promise<void> {
      const credits = await catchUp();
      expect(credits).toEqual(deposits.toSorted());
    },
    async expectAllWithdrawals(): Promise<void> {
      expect(await exchange.listWithdrawals()).toEqual(withdrawals.toSorted());
    },
  };
}

export type ExchangeSite = Awaited<ReturnType<typeof openExchangeSite>>;

/** Resolves to the offset and record time that the exchange had, and the offset that the recovery has given. */
export async function expectExchangeToBeKept(site: ExchangeSite, exchange: Exchange) {
  const result = await site.loseParticipant();
  expect(result.notices.map(({ code }) => code)).toEqual(expect.arrayContaining(['APP_KEPT', 'APP_RESUMES']));
  expect(findNotice(result, 'APP_PAYMENTS_OFF')).toBeUndefined();

  const before = await exchange.readOffset();
  const recordTime = await exchange.readRecordTime();
  await site.resume(result);
  await site.expectEachDepositOnce();
  await site.expectAllWithdrawals();
  return { before, recordTime, after: findNotice(result, 'APP_RESUMES')?.offset };
}
