import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Sha256 } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';

/** The key and certificate that `tls` needs to authenticate this side. */
export interface TlsCredentials {
  readonly key: string;
  readonly cert: string;
}

/** Returns a new private key in PEM. Each side of a connection has one, and knows the other's pin. */
export function generatePrivateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** The pin that identifies a private key to the peer: the SHA-256 of its public key. */
export const computePublicKeyPin = (privateKeyPem: string): Sha256 =>
  hashPublicKey(createPublicKey(createPrivateKey(privateKeyPem)));

/** Undefined if the peer presented no certificate. */
export function getPeerPin(socket: TLSSocket): Sha256 | undefined {
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined ? undefined : hashPublicKey(certificate.publicKey);
}

const hashPublicKey = (key: KeyObject): Sha256 => sha256(key.export({ type: 'spki', format: 'der' }));

/**
 * Wraps the key in a self-signed certificate, which TLS requires. Peers compare only the key, so the certificate is
 * created at each start, and its name and validity dates do not matter.
 */
export function createSelfSignedTlsCredentials(privateKeyPem: string): TlsCredentials {
  const privateKey = createPrivateKey(privateKeyPem);
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  const algorithm = encodeSequence(OID.ecdsaWithSha256);
  const name = encodeSequence(
    encodeDer(0x31, encodeSequence(OID.commonName, encodeDer(0x0c, Buffer.from('ledgerhold')))),
  );
  const validity = encodeSequence(
    encodeDer(0x17, Buffer.from('700101000000Z')),
    encodeDer(0x18, Buffer.from('99991231235959Z')),
  );
  const version3 = encodeDer(0xa0, encodeInteger(2));
  const content = encodeSequence(version3, encodeInteger(1), algorithm, name, validity, name, publicKey);
  const signature = encodeDer(0x03, Buffer.from([0]), sign('sha256', content, privateKey));
  return { key: privateKeyPem, cert: new X509Certificate(encodeSequence(content, algorithm, signature)).toString() };
}

const OID = {
  ecdsaWithSha256: Buffer.from('06082a8648ce3d040302', 'hex'),
  commonName: Buffer.from('0603550403', 'hex'),
} as const;

const encodeSequence = (...parts: readonly Buffer[]): Buffer => encodeDer(0x30, ...parts);
const encodeInteger = (value: number): Buffer => encodeDer(0x02, Buffer.from([value]));

/** Encodes an ASN.1 value in DER: tag, length, content. */
function encodeDer(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const short = content.length < 0x80;
  const header = short ? [tag, content.length] : [tag, 0x82, content.length >> 8, content.length & 0xff];
  return Buffer.concat([Buffer.from(header), content]);
}
