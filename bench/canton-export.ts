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

/** Some of Canton's indexes. Its event tables also have more columns, so a real restore takes longer. */
const INDEXES = `
  ALTER TABLE par_contracts ADD PRIMARY KEY (contract_id);
  CREATE INDEX ON par_contracts (internal_contract_id);
  ALTER TABLE par_active_contracts ADD PRIMARY KEY (synchronizer_idx, contract_id, ts, change);
  CREATE INDEX ON par_active_contracts (contract_id);
  CREATE INDEX ON par_active_contracts (ts, synchronizer_idx);
  CREATE INDEX ON lapi_events_activate_contract (event_sequential_id);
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

/** Returns the ledger end. A contract has about 600 bytes, as a holding in the recordings does. */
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
  runSql(server, 'bank', INDEXES);
  return offset;
}
