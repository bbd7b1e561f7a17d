import type { SigningKeyResult } from '#features/keys/rotate-signing-key.ts';

export const formatKeyRotationNextSteps = (result: SigningKeyResult, configName: string): string[] => [
  'The next signing key is ready. The current key has signed it, so members need not change anything. To switch to it:',
  `  1. In ${configName}, replace the key under \`signing\` with: ${result.signing}`,
  '  2. If `ledgerhold serve` runs here, restart it.',
  `  3. Keep a copy of ${result.publicKey} on another machine: it verifies all backups, also earlier ones.`,
  '  4. After the next backup, delete the old private signing key.',
];
