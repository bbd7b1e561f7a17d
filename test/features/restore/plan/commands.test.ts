import { expect, test } from '@jest/globals';
import type { Encoding } from '#core/sets/receipts.ts';
import { formatExtractComponentCommand } from '#features/restore/shared/commands.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';

test.each<[Encoding[], string | undefined]>([
  [['zstd', 'age'], 'identity.txt'],
  [['zstd', 'kms-envelope-v1'], 'kms'],
  [['zstd'], undefined],
])(
  'the command printed for extracting a file encoded as %j names the right decryption key: %s',
  (encodings, expected) => {
    const formatCommand: VaultContext['formatCommand'] = (_, options) => String(options?.identity);
    const ctx = { access: {}, formatCommand } as VaultContext;
    const file = { vault: new MemoryVault(), set: 'one/1', component: 'identities', file: 'out', encodings };
    expect(formatExtractComponentCommand(ctx, { ...file, identity: 'identity.txt' })).toBe(String(expected));
  },
);
