import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { expectNeverStarted, expectRecoveredDespiteFailures } from '../../../support/restore/failed-calls/commands.ts';

const { createOperator, KEY } = await import('../../../stories/splice/operator.ts');
const { startStandIn } = await import('../../../stories/splice/stand-in-driver.ts');
const { createTempFolder } = await import('../../../support/chain/geth.ts');
const { describeWithPostgres } = await import('../../../support/postgres.ts');
const { connectPostgres } = await import('../../../support/sets/demo-network.ts');

const RESTORE = [
  'restore',
  'run',
  ...KEY,
  '--fenced',
  '--json',
  '--stay',
  '1 second',
  '--done',
  'additions-validator-1',
];

async function loseValidator(stack: AsyncDisposableStack) {
  const { driver, node } = await startStandIn(stack);
  const operator = await createOperator(driver, stack.use(await createTempFolder()).path);
  await operator.call('alice', 'v0/register', {});
  expect(await operator.ledgerhold(['backup'])).toMatchObject({ exit: 0 });
  await node.stop();
  await operator.loseDatabases();
  return { driver, operator, run: (...args: string[]) => operator.ledgerhold([...RESTORE, ...args]) };
}

describeWithPostgres('if an outside call fails, the recovery of a Splice validator', () => {
  test('never starts it if its app is ahead of its participant', async () => {
    await using stack = new AsyncDisposableStack();
    const { driver, operator, run } = await loseValidator(stack);
    const { cwd } = operator;
    await operator.configure({ deployment: { commands: { start: 'test -e ready && touch started', stop: 'true' } } });
    expect((await run()).stdout).toMatch(/test -e ready/);

    const participant = stack.adopt(await connectPostgres(driver.participantDatabase), (client) => client.end());
    const { rows } = await participant.query("SELECT schemaname FROM pg_tables WHERE tablename = 'lapi_parameters'");
    await participant.query(`UPDATE ${rows[0].schemaname}.lapi_parameters SET ledger_end = 0`);
    await participant.end();
    await writeFile(join(cwd, 'ready'), '');
    expect((await run()).stdout).toMatch(/ConditionFailed/);

    await expectNeverStarted(run, async () => existsSync(join(cwd, 'started')));
  });

  test('ends recovered after repeats', async () => {
    await using stack = new AsyncDisposableStack();
    const { operator, run } = await loseValidator(stack);

    await expectRecoveredDespiteFailures(run);
    expect(await operator.call('alice', 'readyz')).toMatchObject({ status: 200 });
  });
});
