import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Sha256 } from '../../core/names.ts';
import { sha256 } from '../../io/digest.ts';

/** What `tls` needs to prove that this side has its key. */
export interface Credentials {
  readonly key: string;
  readonly cert: string;
}

/** A new private key in PEM. Both sides of a connection have one, and know the other's pin. */
export function newPrivateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** What the other side is told about a private key: the SHA-256 of its public key. */
export const pinOf = (privateKeyPem: string): Sha256 => pinOfKey(createPublicKey(createPrivateKey(privateKeyPem)));

/** Undefined if the other side has shown no certificate. */
export function pinOfPeer(socket: TLSSocket): Sha256 | undefined {
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined ? undefined : pinOfKey(certificate.publicKey);
}

const pinOfKey = (key: KeyObject): Sha256 => sha256(key.export({ type: 'spki', format: 'der' }));

/**
 * TLS needs a certificate around each key. It says nothing: only the key is compared, so it is made at each start, and
 * neither names nor clocks matter.
 */
export function credentialsOf(privateKeyPem: string): Credentials {
  const privateKey = createPrivateKey(privateKeyPem);
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  const algorithm = sequence(OID.ecdsaWithSha256);
  const name = sequence(der(0x31, sequence(OID.commonName, der(0x0c, Buffer.from('ledgerhold')))));
  const always = sequence(der(0x17, Buffer.from('700101000000Z')), der(0x18, Buffer.from('99991231235959Z')));
  const version3 = der(0xa0, integer(2));
  const content = sequence(version3, integer(1), algorithm, name, always, name, publicKey);
  const signature = der(0x03, Buffer.from([0]), sign('sha256', content, privateKey));
  return { key: privateKeyPem, cert: new X509Certificate(sequence(content, algorithm, signature)).toString() };
}

const OID = {
  ecdsaWithSha256: Buffer.from('06082a8648ce3d040302', 'hex'),
  commonName: Buffer.from('0603550403', 'hex'),
} as const;

const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts);
const integer = (value: number): Buffer => der(0x02, Buffer.from([value]));

/** A value of ASN.1 in DER: tag, length, content. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const short = content.length < 0x80;
  const header = short ? [tag, content.length] : [tag, 0x82, content.length >> 8, content.length & 0xff];
  return Buffer.concat([Buffer.from(header), content]);
}
