import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { runCli } from '../support/cli/cli.ts';
import { startDebianServer } from '../support/postgres/debian-server.ts';
import { hasBackrest } from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { SCHEMA } from '../support/restore/toy-synchronizer.ts';

const suite = (): void => {
  test('stays, unless the restored sequencer shows that it is ahead; nothing is stopped without room', async () => {
    await using sync = await startDebianServer('sync', { hasOneFolder: true });
    await using bank = await startDebianServer('bank');
    await using folder = await createTempFolder();
    const cwd = folder.path;
    const toNode = (name: string, components: object) => ({
      name,
      protocol: 'canton',
      deployment: { commands: { stop: 'touch stopped', start: 'true' } },
      components,
    });
    const config = {
      network: 'acme',
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './signing-key.pem' },
      nodes: [toNode('sync', { sequencer: sync.toComponent() }), toNode('bank', { participant: bank.toComponent() })],
    };
    await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const env = { ...process.env, PATH: process.env['PATH'], XDG_STATE_HOME: join(cwd, 'state') };
    const restore = async (...args: string[]) =>
      (await runCli(['restore', ...args, '--lost', 'sync', '--json'], { cwd, env })).json();
    const receive = (event: number) => bank.sql(`INSERT INTO common_sequenced_events VALUES (1, ${event})`);

    bank.sql(SCHEMA.participant);
    receive(1);
    bank.backrest('--start-fast --type=full backup');
    sync.sql(`${SCHEMA.sequencer} INSERT INTO sequencer_watermarks VALUES (2, true)`);
    sync.backrest('--start-fast --type=full backup');
    sync.sql('SELECT pg_sleep(1.1); INSERT INTO seq_block_height VALUES (1, 2)');
    sync.backrest('check');
    sync.crash();
    receive(2);
    expect(await restore('plan', '--at', 'latest')).toMatchObject({
      plan: { parts: [{ choice: { kind: 'time' } }, { choice: { kind: 'stay' } }], cautions: [] },
    });

    const hasStopped = () => existsSync(join(cwd, 'stopped'));
    await writeFile(join(sync.host, 'df'), '#!/bin/sh\necho disk 100 99 1 99% /', { mode: 0o755 });
    env.PATH = `${sync.host}:${env.PATH}`;
    expect(await restore('run', '--fenced')).toMatchObject({ error: { name: 'NoRoomToRestore' } });
    expect(hasStopped()).toBe(false);

    // The time of this event is long before the end of the log, which lacks it.
    receive(3);
    expect(await restore('run', '--fenced', '--done', 'room', '--full', '--accept', 'unproven')).toMatchObject({
      step: { id: 'outside-members' },
    });
    expect(hasStopped()).toBe(true);
    expect(sync.sql('SELECT latest_event_ts FROM seq_block_height')).toBe('2');
    expect(bank.sql('SELECT max(ts) FROM common_sequenced_events')).toBe('1');
    expect(sync.shell('ls -d host/data.before-restore-*')).toBe('host/data.before-restore-1');
  });
};

const TITLE = 'a participant that survives the server of its sequencer';
if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgBackRest is not installed)`, suite);
