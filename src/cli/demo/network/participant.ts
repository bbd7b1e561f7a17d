import { createHash, generateKeyPairSync } from 'node:crypto';

/** A long-term key of a participant, unencrypted, as Canton stores them by default. */
export interface DemoKey {
  readonly name: string;
  readonly purpose: 'namespace' | 'signing' | 'encryption';
  /** In Canton's format: `1220` (SHA-256, 32 bytes) and 64 hex digits. */
  readonly fingerprint: string;
  /** A substitute for Canton's serialized key pair. */
  readonly keyPair: Uint8Array;
}

/** The identity of the toy validator, in its database and its endpoint. */
export interface DemoParticipant {
  /** `PAR::<identifier>::<namespace>`. */
  readonly id: string;
  readonly identifier: string;
  /** Fingerprint of the namespace key. */
  readonly namespace: string;
  readonly keys: readonly DemoKey[];
}

const PURPOSES = ['namespace', 'signing', 'encryption'] as const;

/** Creates a participant with new or given keys. Tests pass known keys to search for them later. */
export function createDemoParticipant(
  identifier: string,
  getKeyPair: (purpose: DemoKey['purpose']) => Uint8Array = generatePrivateKeyDer,
): DemoParticipant {
  const keys = PURPOSES.map((purpose) => {
    const keyPair = getKeyPair(purpose);
    return { name: purpose, purpose, fingerprint: computeFingerprint(keyPair), keyPair };
  });
  const namespace = keys.find((key) => key.purpose === 'namespace')?.fingerprint ?? '';
  return { id: `PAR::${identifier}::${namespace}`, identifier, namespace, keys };
}

function generatePrivateKeyDer(purpose: DemoKey['purpose']): Uint8Array {
  const { privateKey } = purpose === 'encryption' ? generateKeyPairSync('x25519') : generateKeyPairSync('ed25519');
  return privateKey.export({ type: 'pkcs8', format: 'der' });
}

/** A substitute for Canton's hash of the public key. */
function computeFingerprint(keyPair: Uint8Array): string {
  return `1220${createHash('sha256').update('public half of ').update(keyPair).digest('hex')}`;
}
