import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type CliFixture, PROGRAM, startCliFixture } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const describeHere = existsSync(PROGRAM)
  ? describeWithPostgres
  : (name: string, tests: () => void) => describe.skip(`${name} (dist is not built)`, tests);

/**
 * Does with containers what Splice's `compose.yaml` and `postgres-entrypoint.sh` do (canton-network/splice,
 * `cluster/compose/validator`): PostgreSQL ends where nobody names the participant's database, `down` removes them all,
 * and what is not there cannot be asked. A container is a file in `$UP`.
 */
const DOCKER = `#!/bin/sh
say() { echo "docker $*" >> "$UP.log"; }
there() { [ -e "$UP/$1" ] || { echo "Error response from daemon: No such container: $1" >&2; exit 1; }; }
case "$1 $2" in
'compose up')
  say "$@"
  [ -z "$PARTICIPANT_DB_NAME" ] || touch "$UP/splice-validator-postgres-splice-1"
  [ "$4" != '' ] || echo "$PARTICIPANT_DB_NAME" > "$UP/splice-validator-participant-1";;
'compose -f') say "$@"; cat > "$UP/splice-validator-participant-1";;
'compose down') say "$@"; rm -f "$UP"/*;;
'compose exec') [ -e "$UP/splice-validator-$4-1" ];;
'compose logs') echo 'createdb: error: the name is empty';;
'ps --all') [ ! -e "$UP/splice-validator-participant-1" ] || echo ghcr.io/splice/canton-participant:0.7.4;;
'exec -i') there "$3"; shift 3; exec "$@";;
exec*) there "$2"; cat "$UP/$2";;
*) exit 64;;
esac
`;

/** In short, what Splice's own scripts do. */
const START = `#!/bin/sh
export PARTICIPANT_DB_NAME=participant MIGRATION_ID= IMAGE_TAG=0.7.4
docker compose up -d
`;
const STOP = `#!/bin/sh
export PARTICIPANT_DB_NAME= MIGRATION_ID= IMAGE_TAG=
docker compose down
`;

const NAMELESS = join(import.meta.dirname, '../../../support/nameless-user.mjs');

describeHere('the plan as it is printed, for a user id without a name', () => {
  let fixture: CliFixture;
  let env: Record<string, string>;
  const shell = (script: string) =>
    promisify(execFile)('sh', ['-euc', script], { cwd: fixture.folder, env: { ...process.env, ...env } });
  const program = (name: string, text: string) => writeFile(join(fixture.folder, name), text, { mode: 0o755 });

  beforeAll(async () => {
    fixture = await startCliFixture();
    for (const folder of ['bin', 'containers', "it's splice"]) await mkdir(join(fixture.folder, folder));
    await program('bin/docker', DOCKER);
    await program('bin/systemctl', `#!/bin/sh\ncase $1 in is-*) ;; *) echo "systemctl $*" >> "$UP.log";; esac\n`);
    await program('bin/ledgerhold', `#!/bin/sh\nexec '${process.execPath}' --import '${NAMELESS}' '${PROGRAM}' "$@"\n`);
    await program("it's splice/start.sh", START);
    await program("it's splice/stop.sh", STOP);
    const path = `${join(fixture.folder, 'bin')}${delimiter}${process.env['PATH']}`;
    env = { ...fixture.env, UP: join(fixture.folder, 'containers'), PATH: path };
    const via = 'via: docker exec -i splice-validator-postgres-splice-1';
    const command = 'docker exec splice-validator-participant-1 printenv CANTON_PARTICIPANT_POSTGRES_DB';
    const yaml = fixture.yaml
      .replace('VALIDATOR_DB_URL }', `VALIDATOR_DB_URL }, ${via}`)
      .replace('PARTICIPANT_DB_URL }', `PARTICIPANT_DB_URL }, ${via}, database: { command: ${command} }`);
    await fixture.config('ledgerhold.yaml', `${yaml}    deployment: { compose: { dir: "./it's splice" } }\n`);
    await shell(`cd "it's splice" && ./start.sh`);
    await shell('ledgerhold backup');
  });
  afterAll(() => fixture.stop());

  const databases = async () => {
    const client = await connectPostgres(fixture.network.server.url('postgres'));
    const { rows } = await client.query<{ datname: string }>(
      `SELECT datname FROM pg_database WHERE datname ~ '^(validator|participant)' ORDER BY 1`,
    );
    await client.end();
    return rows.map(({ datname }) => datname);
  };

  test('the printed restore plan restores the node when pasted into a shell line by line', async () => {
    const { stdout } = await shell('ledgerhold restore plan --out "my plan.json" --identity identity.txt');
    expect(stdout).toContain(
      "PARTICIPANT_DB_NAME=participant MIGRATION_ID='' IMAGE_TAG=0.7.4 ENABLE_PARTICIPANT_DB_CONFLICT_CHECK=false docker compose up -d",
    );
    await fixture.network.halt();
    const [, steps = ''] = /\n(The steps:\n.*)\nAnd afterwards:/s.exec(stdout) ?? [];
    const lines = steps.split('\n').filter((line) => line.startsWith('  '));
    await appendFile(`${env['UP']}.log`, '--\n');
    const result = await shell(lines.join('\n'));
    expect(result.stdout).toContain('validator-1 is restored from validator-1/1.');
    const log = await readFile(`${env['UP']}.log`, 'utf8');
    expect(log.split('--\n')[1]?.split('\n')).toEqual([
      'systemctl stop ledgerhold',
      'docker compose down',
      'docker compose up -d postgres-splice',
      'docker compose -f compose.yaml -f compose-disable-auth.yaml -f - up -d participant',
      'docker compose down',
      'docker compose up -d',
      'systemctl start ledgerhold',
      '',
    ]);
    expect(await databases()).toEqual([
      'participant',
      'participant_before_validator-1-1',
      'validator',
      'validator_before_validator-1-1',
    ]);
    // What it prints at the end works as well, while the node is up again.
    const [, remove = ''] = /^ {2}(ledgerhold restore remove .*)$/m.exec(result.stdout) ?? [];
    await shell(remove);
    expect(await databases()).toEqual(['participant', 'validator']);
  });

  test('the comments in a printed restore plan contain no shell metacharacters', async () => {
    const { stdout } = await shell('ledgerhold restore plan --out another.json');
    const comments = stdout.split('\n').filter((line) => line.startsWith('  #'));
    expect(comments.length).toBeGreaterThan(5);
    for (const line of comments) expect(line.slice(3)).not.toMatch(/[`'"$;&|<>()\\]/);
  });

  test('a restore plan can be made while the node is down, and says what it could not query', async () => {
    await shell(`cd "it's splice" && ./stop.sh`);
    const { stdout } = await shell('ledgerhold restore plan --out down.json');
    expect(stdout).toContain('participant: database participant on');
    expect(stdout).toContain('the database is the one that the backup was taken from');
    await expect(shell('ledgerhold restore apply down.json --fenced --identity identity.txt')).rejects.toMatchObject({
      code: 4,
      stderr: expect.stringMatching(/No such container.*\n *Start the container in `via`/s),
    });
  });
});
