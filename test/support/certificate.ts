import { generate } from 'selfsigned';

/** Makes a key and a self-signed certificate for 127.0.0.1, as PEM. Needs no `openssl`. */
export async function createLoopbackCertificate(): Promise<{ readonly key: Buffer; readonly cert: Buffer }> {
  const pems = await generate([{ name: 'commonName', value: '127.0.0.1' }], {
    keyType: 'ec',
    algorithm: 'sha256',
    extensions: [{ name: 'subjectAltName', altNames: [{ type: 7, ip: '127.0.0.1' }] }],
  });
  return { key: Buffer.from(pems.private), cert: Buffer.from(pems.cert) };
}
