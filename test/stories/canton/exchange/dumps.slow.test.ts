import { mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { runCli } from '#test/support/cli/cli.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { createDumps } from '../campaign/storage/dumps.ts';
import { NODE } from '../campaign/storage/storage.ts';
import { EXCHANGE, RESUMES } from './exchange.ts';
import { createSimulatedStage } from './simulated-stage.ts';
import { expectExchangeToBeKept, findNotice, HOLD_STEP } from './story.ts';

const createStage = () => createSimulatedStage(createDumps, { isShared: true });

describeWithPostgres('an exchange beside a simulated participant, with dumps', () => {
  test('is kept when its participant is lost, and credits each deposit once, also after its own loss', async () => {
    await using stage = await createStage();
    const { site, exchange, server } = stage;
    const { before, after } = await expectExchangeToBeKept(site, exchange);
    expect(Number(after)).toBeLessThan(Number(before));

    // Its newest backup is the recovery's own, which still has the offset from before that recovery.
    await site.trade();
    await exchange.stop();
    await server.sql('postgres', `DROP DATABASE ${EXCHANGE}`);
    const lostAt = Date.now();
    const result = await site.runRecovery(['--lost', `${NODE}/${EXCHANGE}`], {
      [`stop-${NODE}`]: ({ title }) => expect(title).toBe(`Stop only ${EXCHANGE} of ${NODE}`),
      [HOLD_STEP]: ({ detail }) => exchange.setOffset(/after offset (\d+)/.exec(detail ?? '')?.[1]),
      [`start-${NODE}`]: () => exchange.start(),
    });
    await site.expectEachDepositOnce();

    const requestedUntil = Date.parse(findNotice(result, 'APP_PAYMENTS_OFF')?.until ?? '') - 600_000;
    expect(requestedUntil).toBeGreaterThan(lostAt);
    expect(requestedUntil).toBeLessThan(Date.now() + 1000);
  });

  test('stays out of every plan for its node, unless it is named or lost', async () => {
    await using stage = await createStage();
    const { site, exchange, server } = stage;
    await site.backUpUnderLoad();
    let plans = 0;
    const plan = async (...args: string[]) => {
      plans += 1;
      const { notices } = JSON.parse(await site.run(['restore', 'plan', ...args, '--out', `plan-${plans}`, '--json']));
      return notices.flatMap(({ code, component }: Record<string, string>) => (component === EXCHANGE ? code : []));
    };

    const participant = `${NODE}/participant`;
    for (const args of [[], ['--set', '1'], ['--only', 'participant'], ['--lost', NODE], ['--lost', participant]])
      expect([args, await plan(...args)]).toEqual([args, ['APP_KEPT']]);
    expect(await plan('--only', EXCHANGE)).toEqual(['APP_RECORDS_LOST']);
    expect(await plan('--lost', NODE, `${NODE}/${EXCHANGE}`)).toEqual(['APP_RECORDS_LOST']);

    site.settings.resumes = undefined;
    expect(await site.run(['restore', 'plan', '--out', 'unknown'])).toMatch(/requests\s+for\s+withdrawals/);
    site.settings.resumes = { by: 'offset' };
    expect(await plan()).toEqual([]);
    site.settings.resumes = RESUMES;

    await exchange.stop();
    await server.sql('postgres', `ALTER DATABASE ${EXCHANGE} ALLOW_CONNECTIONS false`);
    expect(await plan()).toEqual(['APP_KEPT']);
    await server.sql('postgres', `DROP DATABASE ${EXCHANGE}`);
    expect(await plan()).toEqual(['APP_RECORDS_LOST']);
    await server.sql('postgres', `CREATE DATABASE ${EXCHANGE}`);
    expect(await plan()).toEqual(['APP_RECORDS_LOST']);
  });

  test('is told to reconcile if it reads on at its old offset during the recovery', async () => {
    await using stage = await createStage();
    const { site, exchange, ledger } = stage;
    await site.backUpUnderLoad();
    const offset = await exchange.readOffset();

    const result = await site.runRecovery([], {
      [HOLD_STEP]: () => {},
      async [`start-${NODE}`]() {
        await ledger.startParticipant();
        const hasMoved = async () => (await site.trade().then(exchange.readOffset)) !== offset || undefined;
        await pollUntilDefined(hasMoved, 'a later offset', 10);
      },
    });
    expect(findNotice(result, 'APP_MUST_RECONCILE')?.message).toContain('it has read more during the recovery');
    expect(findNotice(result, 'APP_RESUMES')).toBeUndefined();
  });

  test('gets its offset from `restore check` after `restore apply`, and `doctor` tries the look-up', async () => {
    await using stage = await createStage();
    const { site, exchange, ledger } = stage;
    await site.backUpUnderLoad();
    await exchange.stop();
    await ledger.stopParticipant();
    await site.run(['restore', 'plan', '--out', 'plan.json']);
    await site.run(['restore', 'apply', 'plan.json', '--fenced']);
    await ledger.startParticipant();

    const check = async () => /after\s+offset\s+(\d+)/.exec(await site.run(['restore', 'check', 'plan.json']))?.[1];
    await exchange.setOffset(await pollUntilDefined(check, 'the offset', 100));
    exchange.start();
    await site.expectEachDepositOnce();

    const diagnose = async () => (await site.tryRun(['doctor', '--json'])).stdout;
    expect(await diagnose()).not.toContain('APP_OFFSET_UNKNOWN');
    site.settings.resumes = { ...RESUMES, column: 'last_offset' };
    expect(await diagnose()).toContain('which is no record time');
  });

  test('is what `init` asks about', async () => {
    await using stage = await createStage();
    const init = async (name: string, answers: string[] | undefined, ...databases: string[]) => {
      const cwd = await mkdtemp(join(stage.site.folder, name));
      const ask = answers && { ask: async () => answers.shift() ?? '' };
      const { exit, stderr } = await runCli(['init', ...databases.map(stage.server.url)], { cwd, ...ask });
      expect([exit, stderr]).toEqual([0, expect.any(String)]);
      const { nodes } = parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'));
      return { stderr, component: nodes[0].components[EXCHANGE] };
    };
    await stage.site.trade();

    const asked = await init('own', ['yes', 'perhaps', 'y', 'nothing', 'record_time', '10 minutes'], '');
    expect(asked.component.resumes).toEqual({ ...RESUMES, table: 'public.ingestion' });
    expect((await init('copy', ['no'], 'participant', EXCHANGE)).component.resumes).toEqual({ by: 'offset' });
    expect((await init('other', ['no'], '')).component).toBeUndefined();

    const unasked = await init('unasked', undefined, 'participant', EXCHANGE);
    expect(unasked.component).not.toHaveProperty('resumes');
    expect(unasked.stderr).toMatch(/records\s+of\s+its\s+own/);
  });
});
