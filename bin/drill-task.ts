import { resolve } from 'node:path';
import { DrillOrder } from '#core/drills/task.ts';
import { runDrillTask, runOldestTestTask } from '#features/restore/drill/fargate-task.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { describeError } from '#features/shared/errors/describe-error.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';
import { createFlushableOutput } from '#io/streams/output.ts';
import { endProcess } from '#io/threads/stuck-calls.ts';
import { LEDGERS } from '#ledgers/table.ts';

const abort = new AbortController();
process.on('SIGTERM', () => abort.abort(new Interrupted('SIGTERM')));

const stdout = createFlushableOutput(process.stdout);
const log = (line: object): void => stdout.write(`${JSON.stringify(line)}\n`);
const base: BaseContext = {
  actor: 'Fargate',
  ledgers: LEDGERS,
  clock: { now: () => new Date() },
  signal: abort.signal,
  // PostgreSQL and a chain's client have no use for the task's role.
  childEnv: Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(AWS|ECS)_/.test(name))),
  report: log,
  resolvePath: (path) => resolve(path),
  formatCommand: (argv) => ['ledgerhold', ...argv].join(' '),
};
const { DRILL_ORDER = '{}', DRILL_BY } = process.env;
const order = DrillOrder.parse(JSON.parse(DRILL_ORDER));
const testing =
  DRILL_BY === 'oldest' ? runOldestTestTask(base, order) : runDrillTask(base, order, DRILL_BY === 'person');
const result = await testing.catch((error: unknown) => ({ ok: false, error: describeError(error) }));
log(result);
await stdout.flush();
endProcess(result.ok ? 0 : 1);
