import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { requireToolFolder } from '#io/postgres/tool-folder.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { pollUntilDefined } from '../../processes.ts';
import { queryValue } from '../../sets/volume-databases.ts';
import { SCHEMA } from '../toy-synchronizer.ts';
import { type Answer, assertSucceeded, runCommand, type Site } from './sweep.ts';

const NOW = '(extract(epoch FROM clock_timestamp()) * 1e6)::bigint';
const EVENT = `INSERT INTO common_sequenced_events VALUES (1, ${NOW});
  UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${NOW};`;
const ROWS_PER_COMMIT = 50;

/** Leaves a new server with one database beside `postgres`, because each adds 300 files to every backup. */
export const SMALL_SERVER = [
  'ALTER SYSTEM SET fsync = off',
  'SELECT pg_reload_conf()',
  'UPDATE pg_database SET datistemplate = false',
  'ALTER DATABASE template1 RENAME TO participant',
  'DROP DATABASE template0',
];

/** The node is a `psql` that reads from a named pipe, so it can be stopped while its server is away. */
const STOP_SCRIPT = `#!/bin/sh
cd "$(dirname "$0")"
if [ -p input ]; then printf '%s\\n' '\\q' 1<> input; rm input; fi
`;

/** Like a supervisor, it succeeds even if the node then ends. */
const formatStartScript = (psql: string): string => `${STOP_SCRIPT}
mkfifo input; exec 3<> input
echo "SET statement_timeout = 0; ${EVENT} SET application_name = 'started';" >&3
'${psql}' -Xq -v ON_ERROR_STOP=1 "$(cat url)" <&3 > log 2>&1 &
`;

/** A toy participant with its config, keys and vault in one folder. Subclasses give it a database. */
export abstract class ParticipantSite implements Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'ledgerhold-changes-'));
  readonly resources = new AsyncDisposableStack();
  readonly env: NodeJS.ProcessEnv = { ...process.env, XDG_STATE_HOME: this.at('state') };
  /** Each command gets a config file with the current values. */
  readonly settings = { name: 'bank', vault: 'vault', signingKey: 'signing-key.pem' };
  readonly commands = { dir: 'node', start: './start', stop: './stop' };
  /** The folder of the node's scripts, wherever the config looks for them. */
  nodeFolder = 'node';
  /** The node's own login. */
  url = new URL('postgres://127.0.0.1');
  /** Set if the config has not followed a change of `url`. */
  configuredUrl: string | undefined;
  /** The numbers of rows that a recovery may end with. */
  rightRows: number[] = [];
  #recipient = '';

  /** The component's `postgres`, without its URL. */
  protected abstract describeStorage(): object;

  at(path: string): string {
    return join(this.folder, path);
  }

  /** Call it once `url` leads to an empty database. */
  protected async install(): Promise<void> {
    const { identity, recipient } = await generateAgeIdentity();
    this.#recipient = recipient;
    writeFileSync(this.at('identity.txt'), identity, { mode: 0o600 });
    await generateSigningKeyFile(this.at(this.settings.signingKey));

    const { folder: tools } = await requireToolFolder(['psql'], undefined, process.env);
    mkdirSync(this.at('node'));
    writeFileSync(this.at('node/start'), formatStartScript(join(tools, 'psql')), { mode: 0o755 });
    writeFileSync(this.at('node/stop'), STOP_SCRIPT, { mode: 0o755 });

    await this.query(`${SCHEMA.participant} ${EVENT}`);
    await this.commit();
  }

  /** As the node's user. Resolves to the `value` of the first row. */
  query(sql: string): Promise<string | undefined> {
    return queryValue(this.url.href, sql);
  }

  /** Adds rows to the ledger, and resolves to their new number. */
  async commit(): Promise<number> {
    await this.query(`INSERT INTO ledger SELECT ledger_end + n, 0 FROM lapi_parameters, generate_series(1, ${ROWS_PER_COMMIT}) n;
      UPDATE lapi_parameters SET ledger_end = ledger_end + ${ROWS_PER_COMMIT}; ${EVENT}`);
    return this.#countRows();
  }

  async startNode(): Promise<void> {
    await this.#runScript('start');
    await pollUntilDefined(async () => (await this.#isRunning()) || undefined, 'the start of the node', 50);
  }

  async stopNode(): Promise<void> {
    await this.#runScript('stop');
    await pollUntilDefined(async () => !(await this.#isRunning()) || undefined, 'the end of the node', 50);
  }

  /** The node runs during the backup, and commits more rows after it. */
  async backUp(): Promise<void> {
    await this.startNode();
    assertSucceeded(await this.run(['backup']));
    this.rightRows = [await this.#countRows()];
    await this.commitAfterBackup();
  }

  protected async commitAfterBackup(): Promise<void> {
    await this.commit();
  }

  recover(args: readonly string[]): Promise<Answer> {
    return this.run(['restore', 'run', '--identity', 'identity.txt', '--timeout', '1 minute', ...args]);
  }

  /** The toy has no packages or keys to add. */
  async doByHand(_step: string): Promise<void> {}

  async explainNotRecovered(): Promise<string | undefined> {
    const rows = await this.#countRows();
    if (!this.rightRows.includes(rows)) return `the node has ${rows} rows instead of ${this.rightRows.join(' or ')}`;
    return (await this.#isRunning()) ? undefined : 'the node does not run';
  }

  run(args: readonly string[]): Promise<Answer> {
    const { name, vault, signingKey } = this.settings;
    const postgres = { url: { env: 'PARTICIPANT' }, ...this.describeStorage() };
    const deployment = { commands: this.commands };
    const config = {
      network: 'acme',
      vault: { folder: vault },
      encryption: { recipients: [this.#recipient] },
      signing: { keyFile: signingKey },
      nodes: [{ name, protocol: 'canton', deployment, components: { participant: { postgres } } }],
    };
    writeFileSync(this.at('ledgerhold.yaml'), JSON.stringify(config));
    writeFileSync(this.at(`${this.nodeFolder}/url`), this.url.href);

    const env = { ...this.env, PARTICIPANT: this.configuredUrl ?? this.url.href };
    return runCommand(args, { cwd: this.folder, env });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#runScript('stop');
    await this.resources.disposeAsync();
    rmSync(this.folder, { recursive: true });
  }

  async #runScript(name: 'start' | 'stop'): Promise<void> {
    const cwd = this.at(this.nodeFolder);
    writeFileSync(join(cwd, 'url'), this.url.href);
    await promisify(execFile)('sh', name === 'stop' ? ['-c', STOP_SCRIPT, './stop'] : ['./start'], { cwd });
  }

  async #countRows(): Promise<number> {
    return Number(await this.query('SELECT count(*) AS value FROM ledger'));
  }

  async #isRunning(): Promise<boolean> {
    const sessions = "pg_stat_activity WHERE application_name = 'started' AND datname = current_database()";
    return (await this.query(`SELECT count(*) AS value FROM ${sessions}`)) !== '0';
  }
}
