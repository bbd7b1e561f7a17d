import { ListObjectVersionsCommand, PutObjectRetentionCommand, type S3Client } from '@aws-sdk/client-s3';
import { expect, test } from '@jest/globals';
import { createLockRenewer } from '#aws/s3/locks.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import { recordAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const getDump = (slot: string): string => `sets/bank/runs/${slot}/1/app.bin`;

/** Renews the locks of a bucket with the vault's keys. */
async function renew(vault: MemoryVault, startAfter?: string) {
  const renewed: unknown[] = [];
  const send = async (command: unknown) => {
    if (command instanceof PutObjectRetentionCommand) renewed.push(command.input.Key);
    if (!(command instanceof ListObjectVersionsCommand)) return {};

    const objects = await Array.fromAsync(vault.list(command.input.Prefix ?? ''));
    return { Versions: objects.map(({ key }) => ({ Key: key, Size: 0, IsLatest: true, LastModified: new Date(0) })) };
  };

  const options = { client: { send } as unknown as S3Client, bucket: 'backups' };
  const { isWaiting } = await createLockRenewer(
    options,
    DEFAULT_LOCK,
    async () => new Date(0),
  )({ last: undefined, startAfter });
  return { renewed, isWaiting };
}

test.each([undefined, 'keys/'])(
  'a renewal that starts after %j skips a backup only while it waits for its copy',
  async (startAfter) => {
    const vault = new MemoryVault();
    for (const slot of ['a', 'b']) await vault.putOnce(getDump(slot), Buffer.of());

    await recordAwaitingCopy(vault, 'bank', [{ node: 'bank', slot: 'a', fence: 1 }]);
    expect(await renew(vault, startAfter)).toEqual({ renewed: [getDump('b')], isWaiting: true });

    await recordAwaitingCopy(vault, 'bank', []);
    expect(await renew(vault, startAfter)).toEqual({ renewed: [getDump('a'), getDump('b')], isWaiting: false });
  },
);
