import type { SigningKeyResult } from '../../features/keys/rotate-signing-key.ts';

export const formatKeyRotationNextSteps = (result: SigningKeyResult, configFile: string): string[] => [
  `The signing key ${result.from} has signed the next one, ${result.to}, in ${result.vault}`,
  'What to do now:',
  `  1. Write in ${configFile}, under signing: ${result.signing}`,
  '  2. If `ledgerhold serve` runs here, start it again.',
  `  3. Copy ${result.publicKey} to another place: it verifies all backups, also earlier ones.`,
  '  4. After the next backup, delete the earlier private key.',
  'Members can continue to use the earlier public key after the next delivery.',
];
