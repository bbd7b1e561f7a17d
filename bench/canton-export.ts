import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { runSql } from '#test/support/sets/canton-databases.ts';
import { ParticipantLedger, toId } from '#test/support/sets/participant-ledger.ts';
import type { BenchResult } from './result.ts';
import { measureCommand } from './support/measure-command.ts';
import { measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const CONTRACTS = Number(process.env['CONTRACTS'] ?? chooseSize(1_000_000, 200));
const PARTIES = chooseSize(10_000, 10);
const BATCH = 20_000;
const MAX_RATIO = 1.5;

/** The larger columns that an export does not read, and the full indexes of these tables in Canton 3.8. */
const REST_OF_SCHEMA = `
  ALTER TABLE par_contracts ADD package_id text DEFAULT repeat('ab', 32), ADD template_id text DEFAULT 'Token.Holding:Holding',
    ADD PRIMARY KEY (contract_id);
  CREATE INDEX ON par_contracts (internal_contract_id);
  CREATE INDEX ON par_contracts (package_id, template_id);
  ALTER TABLE par_active_contracts ADD operation text DEFAULT 'create', ADD repair_counter bigint DEFAULT 0,
    ADD PRIMARY KEY (synchronizer_idx, contract_id, ts, repair_counter, change);
  CREATE INDEX ON par_active_contracts (contract_id);
  CREATE INDEX ON par_active_contracts (ts, synchronizer_idx);
  ALTER TABLE lapi_events_activate_contract ADD event_offset bigserial, ADD record_time bigint DEFAULT 1799433641311042,
    ADD update_id bytea DEFAULT sha256(uuid_send(gen_random_uuid())), ADD command_id text DEFAULT gen_random_uuid(),
    ADD trace_context bytea DEFAULT sha512('');
  CREATE INDEX ON lapi_events_activate_contract (event_sequential_id);
  CREATE INDEX ON lapi_events_activate_contract (event_offset);
  CREATE INDEX ON lapi_events_activate_contract (internal_contract_id, event_sequential_id)`;

/** Exports a million holdings of 10,000 external parties from a dump. `CONTRACTS` sets their number. */
export async function run(): Promise<BenchResult> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-bench-'));
  const server = await startThrowawayPostgres();
  try {
    const offset = fillDatabase(server);
    const dump = join(folder.path, 'participant.dump');
    const runTool = (tool: string, ...args: string[]) => execFileSync(join(server.tools, tool), args);
    runTool('pg_dump', '--format=custom', '--compress=1', `--file=${dump}`, server.url('bank'));
    runSql(server, 'postgres', 'DROP DATABASE bank; CREATE DATABASE restored');

    const peer = await measureSeconds(() => runTool('pg_restore', `--dbname=${server.url('restored')}`, dump));
    const argv = ['canton', 'export', '--from', dump, '--to', 'export', '--never-ran-after', String(offset)];
    const { seconds, cpuSeconds, peakMegabytes } = await measureCommand(folder.path, argv);
    console.log(
      `${CONTRACTS} contracts: ${peakMegabytes.toFixed(0)} MB of memory, ${cpuSeconds.toFixed(1)} s of one processor`,
    );
    return {
      name: 'canton-export',
      unit: 'seconds',
      ours: seconds,
      peer: { name: 'pg_restore of the same tables', value: peer },
      ratio: seconds / peer,
      limit: { name: 'what an export may take', value: peer * MAX_RATIO },
    };
  } finally {
    await server.stop();
  }
}

/** Returns the ledger end. A contract has about 600 bytes, like a holding in the recordings. */
function fillDatabase(server: ThrowawayPostgres): number {
  const ledger = new ParticipantLedger(new Date());
  const load = (): void => {
    runSql(server, 'bank', ledger.formatRows());
    for (const rows of Object.values(ledger.rows)) rows.length = 0;
  };
  runSql(server, 'postgres', 'CREATE DATABASE bank');
  runSql(server, 'bank', ledger.formatTables());

  const issuer = toId('issuer', 'issuer');
  const parties = Array.from({ length: PARTIES }, (_, index) => toId('customer', `customer ${index}`));
  for (const party of parties) ledger.host(party, { keys: [randomBytes(60)] });

  for (let count = 1; count <= CONTRACTS; count += 1) {
    const signatories = [issuer, parties[count % PARTIES] ?? ''];
    ledger.create({ signatories, argument: Buffer.concat([Buffer.from(signatories.join()), randomBytes(100)]) });
    if (count % BATCH === 0) load();
  }
  const offset = ledger.commit();
  load();
  runSql(server, 'bank', REST_OF_SCHEMA);
  return offset;
}
