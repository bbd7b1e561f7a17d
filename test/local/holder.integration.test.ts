import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';

const linux = existsSync('/proc/self/stat');
const onLinux = linux ? test : test.skip;
const named = (what: string) => (linux ? what : `${what} (this system has no /proc)`);

describe('the owner of a backup lock', () => {
  test('a backup lock has a unique owner id, and is not stale while its process runs', () => {
    expect(createLeaseHolderId()).not.toBe(createLeaseHolderId());
    expect(isHolderProcessCertainlyDead(createLeaseHolderId())).toBe(false);
  });

  onLinux(named('is gone when its process is, also before it has been waited for'), async () => {
    const child = spawn(process.execPath, ['-e', 'setTimeout(() => {}, 60_000)']);
    const parts = createLeaseHolderId().split('/');
    const { stdout } = spawn('cat', [`/proc/${child.pid}/stat`]);
    const [stat] = (await once(stdout, 'data')) as [Buffer];
    const start = stat
      .toString()
      .replace(/^.*\) /s, '')
      .split(' ')[19];
    const holder = [...parts.slice(0, 3), child.pid, start, 'nonce'].join('/');
    expect(isHolderProcessCertainlyDead(holder)).toBe(false);
    child.kill('SIGKILL');
    await once(child, 'exit');
    expect(isHolderProcessCertainlyDead(holder)).toBe(true);
  });

  onLinux(named('is gone when another process has its number'), () => {
    const [host, boot, namespace, pid] = createLeaseHolderId().split('/');
    expect(isHolderProcessCertainlyDead([host, boot, namespace, pid, '1', 'nonce'].join('/'))).toBe(true);
  });

  test.each([
    ['another machine', (parts: string[]) => ['elsewhere', ...parts.slice(1)]],
    ['another boot', (parts: string[]) => [parts[0] ?? '', 'other-boot', ...parts.slice(2)]],
    ['another container', (parts: string[]) => [...parts.slice(0, 2), 'pid:[1]', ...parts.slice(3)]],
  ])('the process that holds a backup lock is never assumed dead if it ran in %s', (_where, change) => {
    const parts = createLeaseHolderId().split('/');
    parts[3] = '999999999';
    expect(isHolderProcessCertainlyDead(change(parts).join('/'))).toBe(false);
  });

  test.each(['', 'arn:aws:states:eu-central-1:1:execution:x:y', 'a/b/c'])(
    'the process that holds a backup lock is not assumed dead if its recorded id is unparsable (%j)',
    (holder) => {
      expect(isHolderProcessCertainlyDead(holder)).toBe(false);
    },
  );
});
