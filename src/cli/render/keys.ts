import type { SigningKeyResult } from '../../features/keys/rotate-signing-key.ts';

export const formatKeyRotationNextSteps = (result: SigningKeyResult, configFile: string): string[] => [
  `The next signing key is ready: ${result.to}`,
  'The current key has signed it, so whoever trusts that key trusts the next one.',
  'What to do now:',
  `  1. Write in ${configFile}, under signing: ${result.signing}`,
  '  2. If `ledgerhold serve` runs here, start it again.',
  `  3. Copy ${result.publicKey} to another place: it verifies all backups, also earlier ones.`,
  '  4. After the next backup, delete the earlier private key.',
  'Members need not change anything: the next delivery tells them of the new key.',
];
