import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from '@jest/globals';

const ANALYZE = '/usr/bin/systemd-analyze';
const describeWithSystemd = existsSync(ANALYZE) ? describe : describe.skip;

const unit = (name = 'systemd/ledgerhold') =>
  readFile(join(import.meta.dirname, `../../examples/${name}.service`), 'utf8');

describeWithSystemd('a systemd unit, where systemd-analyze is installed', () => {
  test.each(['systemd/ledgerhold', 'lightning/ledgerhold-replica', 'lightning/ledgerhold-ship'])(
    'the example unit %s.service passes `systemd-analyze verify`',
    async (name) => {
      const dir = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
      try {
        const file = join(dir, 'ledgerhold.service');
        // The program and its user need not be installed here.
        const here = (await unit(name)).replace(/^ExecStart=\S+/m, 'ExecStart=/bin/true').replace(/^User=.*\n/m, '');
        await writeFile(file, here);
        const { stdout, stderr } = await promisify(execFile)(ANALYZE, ['verify', '--man=no', file]);
        expect(`${stdout}${stderr}`).toBe('');
      } finally {
        await rm(dir, { recursive: true, force: true });
      }
    },
  );
});

describe('the systemd unit', () => {
  test('the systemd unit is hardened, and contains no secrets', async () => {
    const lines = (await unit()).split('\n');
    expect(lines.filter((line) => line.startsWith('Environment='))).toEqual([]);
    for (const line of [
      'EnvironmentFile=/etc/ledgerhold/secrets.env',
      'NoNewPrivileges=yes',
      'ProtectSystem=strict',
      'Restart=on-failure',
      'RestartPreventExitStatus=2',
    ]) {
      expect(lines).toContain(line);
    }
  });
});
