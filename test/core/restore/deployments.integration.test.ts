import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { formatCompose } from '#core/restore/compose-call.ts';
import type { NodeControl } from '#core/restore/deployments.ts';
import { buildNodeControl } from '#core/restore/deployments.ts';

const control = (...args: Parameters<typeof buildNodeControl>) => buildNodeControl(...args) as NodeControl;

let bin = '';
beforeEach(() => {
  bin = mkdtempSync(join(tmpdir(), 'ledgerhold-deployments-'));
});
afterEach(() => rmSync(bin, { recursive: true }));

/** Puts a command in the way that notes its arguments, and does what `body` says. */
const standIn = (name: string, body = '') =>
  writeFileSync(join(bin, name), `#!/bin/sh\necho "${name} $*" >> ${bin}/log\n${body}\n`, { mode: 0o755 });

function shell(commands: readonly { run: string }[]): string {
  const script = commands.map(({ run }) => run).join('\n');
  execFileSync('sh', ['-euc', script], { env: { PATH: `${bin}:/usr/bin:/bin` }, timeout: 20_000 });
  return execFileSync('sort', ['-u', join(bin, 'log')], { encoding: 'utf8' });
}

describe('restore commands for Docker Compose', () => {
  const environment = { PARTICIPANT_DB_NAME: 'participant-4', MIGRATION_ID: '' };
  const stepsIn = (dir: string) =>
    control(
      { compose: { dir, postgresService: 'postgres-splice', start: './start.sh -s X -m 4', stop: './stop.sh' } },
      environment,
    );

  test('a Docker Compose restore stops all services, runs with only PostgreSQL up, then starts them all', () => {
    const dir = join(bin, "it's - here");
    mkdirSync(dir);
    for (const name of ['start.sh', 'stop.sh']) {
      writeFileSync(join(dir, name), `#!/bin/sh\necho "$0 $*" >> ${bin}/log\n`, { mode: 0o755 });
    }
    standIn(
      'docker',
      `echo "  $PWD $PARTICIPANT_DB_NAME" >> ${bin}/log; [ "$2" != exec ] || [ -e ${bin}/up ] || { touch ${bin}/up; exit 1; }`,
    );
    const { stop, start } = stepsIn(dir);
    shell([...stop, { run: `echo "restore in $PWD" >> ${bin}/log` }, ...start]);
    const ready = `docker compose exec -T postgres-splice pg_isready -q -h 127.0.0.1\n  ${dir} \n`;
    expect(readFileSync(join(bin, 'log'), 'utf8')).toBe(
      `./stop.sh \ndocker compose up -d postgres-splice\n  ${dir} participant-4\n${ready}${ready}` +
        `restore in ${process.cwd()}\ndocker compose down\n  ${dir} participant-4\n./start.sh -s X -m 4\n`,
    );
  });

  test('a restore’s Docker Compose commands fail and print PostgreSQL’s log if it does not answer', () => {
    standIn('docker', 'case "$2" in exec) exit 1;; logs) echo "no such user" >&2;; esac');
    standIn('sleep');
    expect(() => shell(stepsIn('/').stop.slice(2))).toThrow('no such user');
  });
});

describe('restore commands for Kubernetes', () => {
  const { stop, start } = control({
    kubernetes: { namespace: 'validator', deployments: ['participant', 'validator-app'] },
  });
  const pods = (...names: string[]) => `echo '${names.join('\n')}'`;

  test('a restore’s kubectl commands scale the node to zero, wait until its pods are gone, and scale it back', () => {
    standIn(
      'kubectl',
      `case "$*" in *get*) if [ -e ${bin}/asked ]; then ${pods('StatefulSet/participant-pg participant-pg-0', 'ReplicaSet/participant-web-5f7 participant-web-5f7-x2x')}; else touch ${bin}/asked; ${pods('ReplicaSet/participant-7c9f participant-7c9f-abcde')}; fi;; esac`,
    );
    expect(shell(stop)).toContain(
      'kubectl -n validator scale --replicas=0 deployment/participant deployment/validator-app\n',
    );
    expect(readFileSync(join(bin, 'log'), 'utf8').match(/get pods/g)).toHaveLength(2);
    expect(shell(start)).toContain('scale --replicas=1 deployment/participant deployment/validator-app');
  });

  test('a restore’s shell commands do not assume that the pods are gone when kubectl fails', () => {
    standIn(
      'kubectl',
      `case "$*" in *get*) if [ -e ${bin}/asked ]; then exit 0; fi; touch ${bin}/asked; exit 1;; esac`,
    );
    standIn('sleep', 'exit 0');
    expect(shell(stop)).toContain('sleep 1');
  });
});

test('systemd starts the participant without its apps', () => {
  standIn('systemctl');
  const { split } = control({ systemd: { units: ['participant', 'participant-query-store', 'my app'] } });
  expect(shell(split?.nodes ?? [])).toBe('systemctl start participant\n');
  expect(shell(split?.apps ?? [])).toContain('systemctl start participant-query-store my app\n');
});

test.each(['true; pwd > log', 'pwd > log # a comment', 'true\npwd > log\n', 'pwd > log; sleep 0 &'])(
  'the command %j runs in its folder',
  (start) => {
    expect(shell(control({ commands: { dir: bin, start, stop: 'true' } }).start)).toBe(`${bin}\n`);
  },
);

test.each([
  ['docker compose -f a.yaml -f "b c.yaml" -p x up -d', {}, 'docker compose -f a.yaml -f "b c.yaml" -p x ps'],
  ['docker compose pull && COMPOSE_FILE=a:b docker-compose start', {}, 'COMPOSE_FILE=a:b docker-compose ps'],
  ['cd sub; sudo docker compose --env-file e up -d', {}, '(cd sub && sudo docker compose --env-file e ps)'],
  ['COMPOSE_PROJECT_NAME=x ./start.sh -p hint', {}, 'COMPOSE_PROJECT_NAME=x docker compose ps'],
  ['./start.sh', { files: ['a', 'b'], project: 'x' }, 'docker compose -f a -f b -p x ps'],
  [
    './up',
    { scripts: { start: 'cd "$(dirname "$0")"\nexec docker compose -f b up', stop: '' } },
    'docker compose -f b ps',
  ],
  ['./up', { scripts: { start: 'docker compose -f "$dir/a" up', stop: '' } }, 'docker compose ps'],
])('Compose is called for the project of the start command %j with %j', (start, more, expected) => {
  expect(formatCompose({ dir: '/', postgresService: 'db', start, stop: 'true', ...more }, 'ps')).toBe(expected);
});

test('each systemd unit is held down from before its stop until its own start, and sudo gets one unit at a time', () => {
  standIn('sudo', `ls ${bin} | grep -c hold >> ${bin}/log; true`);
  const { stop, split } = control({ systemd: { units: ['participant', 'app'], holdDir: bin, sudo: true } });
  shell([...stop, ...(split?.nodes ?? []), ...(split?.apps ?? [])]);
  expect(readFileSync(join(bin, 'log'), 'utf8').split('sudo -n systemctl ')).toEqual([
    '',
    'stop app\n2\n',
    'stop participant\n2\n',
    'start participant\n1\n',
    'start app\n0\n',
  ]);
});
