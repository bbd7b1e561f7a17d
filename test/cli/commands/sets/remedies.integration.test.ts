import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { ALARMS } from '#core/alarms/alarms.ts';
import { Assessment } from '#core/checks/findings.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { getTimeAfterReleases, unpackRelease } from '#test/support/released.ts';

const CONFIG = `
network: lab
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - { name: bank, protocol: canton, components: { participant: { postgres: { url: 'postgres://canton@localhost/participant?host=/nonexistent' } } } }
`;

const listCommands = (json: Record<string, unknown>): string[] =>
  Assessment.parse(json['assessment']).findings.flatMap(({ actions = [] }) =>
    actions.flatMap(({ type, text }) => (type === 'command' ? text : [])),
  );

test.each([
  ['another config file', {}, 'ledgerhold backup --node bank --config lab.yaml'],
  [
    'the chart',
    { LEDGERHOLD_CHART: 'ledger/backup' },
    'kubectl -n ledger exec deployment/backup -- ledgerhold backup --node bank --config lab.yaml',
  ],
])('`status` writes its commands for %s', async (_, env, command) => {
  await using folder = await createTempFolder();
  const cwd = folder.path;
  await writeFile(join(cwd, 'lab.yaml'), CONFIG);
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  const result = await runCli(['status', '--config', 'lab.yaml', '--json'], {
    cwd,
    env: { ...env, XDG_STATE_HOME: cwd },
  });
  expect(listCommands(result.json())).toContain(command);
});

test('a member gets only commands that work on its copy', async () => {
  await using folder = await createTempFolder();
  unpackRelease('sixth', folder.path);
  const access = '--vault m/a/ledgerhold/my-validator/bank-a --public-key public-key.pem';
  const options = { cwd: folder.path, now: getTimeAfterReleases };
  const commands = listCommands((await runCli(`status --json ${access}`.split(' '), options)).json());
  expect(commands).not.toEqual([]);
  expect(commands.filter((command) => !command.endsWith(access))).toEqual([]);
});

test('`status --runbook` prints the runbook of any alarm in an empty folder', async () => {
  for (const alarm of Object.keys(ALARMS)) {
    const { exit, stdout } = await runCli(['status', '--runbook', alarm], { cwd: tmpdir() });
    expect([exit, stdout.split('\n')[0]]).toEqual([0, `# ${alarm}`]);
  }
  for (const name of [
    'ledgerhold-acme_bank_participant_RUN_FAILED',
    'ledgerhold-acme_Group2_RUN_FAILED_ExecutionsAborted',
  ])
    expect((await runCli(['status', '--runbook', name], { cwd: tmpdir() })).stdout).toMatch(/^# RUN_FAILED\n/);
  expect(await runCli(['status', '--runbook', '../rpo-exceded'], { cwd: tmpdir() })).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('Did you mean "rpo-exceeded"?'),
  });
});
