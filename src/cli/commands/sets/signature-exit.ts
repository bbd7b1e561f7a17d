import type { SignatureStatus } from '#features/status/sets/signatures.ts';
import type { ExitCode } from '../../exit-codes.ts';

const EXITS: Readonly<Record<SignatureStatus, ExitCode>> = { good: 0, wrong: 1, missing: 1, untrusted: 3 };

/** A signature that was not checked is no failure. */
export const getSignatureExitCode = (signature: SignatureStatus | undefined): ExitCode =>
  signature === undefined ? 0 : EXITS[signature];
