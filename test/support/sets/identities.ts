import { createHash, randomBytes } from 'node:crypto';

/** A participant's id with a namespace made of `name`. */
export const buildParticipantId = (name: string): string =>
  `PAR::${name}::1220${createHash('sha256').update(name).digest('hex')}`;

const createRandomBase64 = (size: number): string => randomBytes(size).toString('base64');

/** An identities dump as a validator answers it, with throw-away keys. `snapshotBytes` gives its size. */
export function buildIdentitiesDump(name = 'alice', snapshotBytes = 2000) {
  const buildKey = (purpose: string) => ({ keyPair: createRandomBase64(180), name: `${name}-${purpose}` });
  return {
    id: buildParticipantId(name),
    keys: [buildKey('namespace'), buildKey('signing'), buildKey('encryption')] as object[],
    authorizedStoreSnapshot: createRandomBase64(snapshotBytes),
    version: '0.6.7',
  };
}

export function buildKmsDump(name = 'alice') {
  const buildKey = (type: string, keyName: string) => ({ type, keyId: `key-of-${keyName}`, name: keyName });
  const keys = [buildKey('signing', 'namespace'), buildKey('signing', 'signing'), buildKey('encryption', 'encryption')];
  return { ...buildIdentitiesDump(name), keys: keys as object[] };
}
