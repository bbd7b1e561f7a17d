import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from '@jest/globals';
import { createGuardedHttp, type HttpSettings } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';
import { readRequestBody, serve, serveTcp, serveTls } from '../../support/loopback.ts';

const SENTINEL = 'sentinel-0123456789';
const secret = { authorization: `Bearer ${SENTINEL}` };

const callTo = (url: string, settings?: HttpSettings) =>
  createGuardedHttp(createOriginAllowlist([url]), settings)(url, { headers: secret });

/** The named error that a call ends in; it must not show the token, nor the query. */
async function failure(url: string, settings?: HttpSettings) {
  const error = await captureRejection(callTo(url, settings));
  expect(dumpError(error)).not.toContain(SENTINEL);
  return { name: error.name, message: error.message };
}

describe('an HTTP call to an allowed host', () => {
  test('an HTTP call sends method, headers and body, and returns the status, headers and body of any response', async () => {
    await using server = await serve(async (request, response) => {
      response
        .writeHead(418, { 'x-kind': 'teapot' })
        .end(`${request.method} ${request.headers.authorization} ${await readRequestBody(request)}`);
    });
    const http = createGuardedHttp(createOriginAllowlist([server.origin]));
    const answer = await http(`${server.origin}/a`, { method: 'POST', headers: secret, body: 'a=b' });
    expect(answer.status).toBe(418);
    expect(answer.headers.get('x-kind')).toBe('teapot');
    expect(answer.body.toString()).toBe(`POST Bearer ${SENTINEL} a=b`);
  });

  test('the first calls of a client share its limit of connections', async () => {
    await using server = await serve((request, response) => response.end(String(request.socket.remotePort)));
    const http = createGuardedHttp(createOriginAllowlist([server.origin]), { keepAlive: true, connections: 2 });
    const answers = await Promise.all(Array.from({ length: 6 }, () => http(server.origin)));
    expect(new Set(answers.map(({ body }) => body.toString())).size).toBe(2);
  });

  test('an HTTP call to a subdomain of localhost reaches this machine, with its own Host header', async () => {
    await using server = await serve((request, response) => response.end(request.headers.host));
    const answer = await callTo(`http://wallet.localhost:${server.port}/`);
    expect(answer.body.toString()).toBe(`wallet.localhost:${server.port}`);
  });

  test('an HTTP call connects to the address that it checked, even if DNS changes afterwards', async () => {
    await using server = await serve((_, response) => response.end('pinned'));
    const url = `http://rebound.example:${server.port}/`;
    const addresses = ['127.0.0.1', '169.254.169.254'];
    const resolve = async () => [{ address: addresses.shift() ?? '', family: 4 }];
    expect((await callTo(url, { resolve })).body.toString()).toBe('pinned');
    expect(addresses).toHaveLength(1);
    expect(await failure(url, { resolve })).toMatchObject({ name: 'AddressRefused' });
  });

  test('an HTTP call refuses an allow-listed host name that resolves to a private address', async () => {
    const resolve = async () => [{ address: '127.0.0.1', family: 4 }];
    const http = createGuardedHttp({ origins: [], hosts: ['listed.example'] }, { resolve });
    await expect(http('https://listed.example/')).rejects.toMatchObject({ name: 'AddressRefused' });
  });

  test.each([301, 302, 303, 304, 307, 308])('an HTTP call does not follow a %i redirect', async (status) => {
    let calls = 0;
    await using server = await serve((_, response) => {
      calls += 1;
      response.writeHead(status, { location: `/login?code=${SENTINEL}` }).end();
    });
    expect(await failure(server.origin)).toMatchObject({ name: 'RedirectRefused' });
    expect(calls).toBe(1);
  });

  test.each([
    ['announced', true],
    ['not announced', false],
  ])('an HTTP call stops reading an oversized response, whose Content-Length is %s', async (_, announced) => {
    let sent = 0;
    await using server = await serve((request, response) => {
      if (announced) response.setHeader('content-length', 40 << 20);
      const timer = setInterval(() => {
        // What the client has not taken yet would only pile up here, and count as if it had been sent.
        if (response.writableNeedDrain) return;
        sent += 1 << 20;
        response.write(Buffer.alloc(1 << 20));
      }, 1);
      request.socket.once('close', () => clearInterval(timer));
    });
    expect(await failure(server.origin, { maxBytes: 2 << 20 })).toMatchObject({ name: 'BodyTooLarge' });
    expect(sent).toBeLessThan(20 << 20);
  });

  test('an HTTP call accepts a response of exactly the size limit, but not one byte more', async () => {
    await using server = await serve((_, response) => response.end(Buffer.alloc(1000)));
    expect((await callTo(server.origin, { maxBytes: 1000 })).body).toHaveLength(1000);
    expect(await failure(server.origin, { maxBytes: 999 })).toMatchObject({ name: 'BodyTooLarge' });
  });

  test('an HTTP call wipes each chunk of a streamed response from memory after use', async () => {
    await using server = await serve((_, response) => response.end(Buffer.alloc(300_000, 'a')));
    const pieces: Uint8Array[] = [];
    let size = 0;
    const take = async (body: AsyncIterable<Uint8Array>) => {
      for await (const piece of body) {
        expect(piece.every((byte) => byte === 0x61)).toBe(true);
        size += piece.length;
        pieces.push(piece);
      }
    };
    const answer = await createGuardedHttp(createOriginAllowlist([server.origin]), { maxBytes: 10 })(server.origin, {
      consumeBody: take,
    });
    expect({ size, rest: answer.body.length }).toEqual({ size: 300_000, rest: 0 });
    expect(pieces.flatMap((piece) => [...piece]).some((byte) => byte !== 0)).toBe(false);
  });

  test('a streaming HTTP call fails if its body handler throws', async () => {
    await using server = await serve((request, response) =>
      response.writeHead(request.url === '/' ? 200 : 429).end('busy'),
    );
    const http = createGuardedHttp(createOriginAllowlist([server.origin]));
    const take = () => Promise.reject(new Error('full'));
    expect((await http(`${server.origin}/x`, { consumeBody: take })).body.toString()).toBe('busy');
    await expect(http(`${server.origin}/`, { consumeBody: take })).rejects.toThrow('full');
  });

  test('an HTTP call does not decompress responses', async () => {
    await using server = await serve((request, response) => {
      expect(request.headers['accept-encoding']).toBe('identity');
      response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync(Buffer.alloc(1 << 20)));
    });
    expect(await failure(server.origin)).toMatchObject({ name: 'EncodedBody' });
  });
});

describe('a host that does not answer as it should', () => {
  test('an HTTP call reports the host as unreachable if nothing listens', async () => {
    const port = await serve(() => undefined).then(async (server) => {
      await server[Symbol.asyncDispose]();
      return server.port;
    });
    const error = await failure(`http://127.0.0.1:${port}/a?token=${SENTINEL}`);
    expect(error).toEqual({
      name: 'HostUnreachable',
      message: `http://127.0.0.1:${port}/a cannot be reached: ECONNREFUSED`,
    });
  });

  test('HTTP errors show a label instead of a URL whose path is secret', async () => {
    await using server = await serve((_, response) => response.destroy());
    const url = `${server.origin}/v2/${SENTINEL}`;
    const error = await captureRejection(createGuardedHttp(createOriginAllowlist([url]))(url, { name: 'validator-1' }));
    expect(error).toMatchObject({ name: 'HostUnreachable', message: 'validator-1 cannot be reached: ECONNRESET' });
    expect(dumpError(error)).not.toContain(SENTINEL);
  });

  test('an HTTP call reports the host as unreachable if its name does not resolve', async () => {
    const resolve = () => Promise.reject(Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' }));
    expect(await failure('https://unknown.example/', { resolve })).toMatchObject({ name: 'HostUnreachable' });
  });

  test.each([
    ['hangs up', (_: unknown, response: { destroy(): void }) => response.destroy()],
    [
      'hangs up in the body',
      (_: unknown, response: { write(text: string): void; destroy(): void }) => {
        response.write('half');
        setTimeout(() => response.destroy(), 20);
      },
    ],
  ])('an HTTP call reports the host as unreachable if it %s', async (_, handler) => {
    await using server = await serve(handler);
    expect(await failure(server.origin)).toMatchObject({ name: 'HostUnreachable' });
  });

  test('an HTTP call to a non-HTTP server reports it as unreachable, without printing its answer', async () => {
    await using server = await serveTcp((socket) => socket.end(`SSH-2.0-${SENTINEL}\r\n`));
    expect(await failure(`http://127.0.0.1:${server.port}/`)).toMatchObject({ name: 'HostUnreachable' });
  });

  test.each([
    ['before the headers', () => undefined],
    ['in the body', (_: unknown, response: { write(text: string): void }) => response.write(SENTINEL)],
  ])('an HTTP call times out if the server stalls %s', async (_, handler) => {
    await using server = await serve(handler);
    const error = await failure(`${server.origin}/slow`, { totalMs: 150 });
    expect(error).toEqual({ name: 'RequestTimedOut', message: `${server.origin}/slow did not answer within 0.15 s` });
  });

  test('an HTTP call hits the connect timeout if the handshake never finishes', async () => {
    await using server = await serveTcp(() => undefined);
    expect(await failure(`https://127.0.0.1:${server.port}/`, { connectMs: 150 })).toMatchObject({
      name: 'RequestTimedOut',
      message: expect.stringContaining('did not connect within 0.15 s'),
    });
  });

  test('the connect timeout begins after a slow look-up of the name', async () => {
    await using server = await serveTcp(() => undefined);
    let hasAnswered = false;
    const resolve = async () => {
      await sleep(400);
      hasAnswered = true;
      return [{ address: '127.0.0.1', family: 4 }];
    };

    const { message } = await failure(`https://slow.example:${server.port}/`, { connectMs: 150, resolve });
    expect([hasAnswered, message]).toEqual([true, expect.stringContaining('did not connect within 0.15 s')]);
  });

  test('cancelling an HTTP call ends it at once, and throws the error that it was cancelled with', async () => {
    await using server = await serve(() => undefined);
    const abort = new AbortController();
    const call = createGuardedHttp(createOriginAllowlist([server.origin]))(server.origin, { signal: abort.signal });
    const reason = new Error('stopped');
    setTimeout(() => abort.abort(reason), 30);
    await expect(call).rejects.toBe(reason);
    await expect(
      createGuardedHttp(createOriginAllowlist([server.origin]))(server.origin, { signal: abort.signal }),
    ).rejects.toBe(reason);
  });
});

const hasOpenssl = spawnSync('openssl', ['version']).status === 0;
const withOpenssl = hasOpenssl ? describe : describe.skip;

withOpenssl(`TLS${hasOpenssl ? '' : ' (skipped: no openssl)'}`, () => {
  function certificate() {
    const folder = mkdtempSync(join(tmpdir(), 'tls-'));
    const key = join(folder, 'key.pem');
    const cert = join(folder, 'cert.pem');
    const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost'];
    const ec = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
    spawnSync('openssl', ['req', '-x509', ...ec, ...subject, '-keyout', key, '-out', cert, '-days', '2']);
    const pems = { key: readFileSync(key, 'utf8'), cert: readFileSync(cert, 'utf8') };
    rmSync(folder, { recursive: true });
    return pems;
  }

  test('an untrusted certificate, or one for another name, is refused; a trusted one is accepted', async () => {
    const pems = certificate();
    await using server = await serveTls(pems, (_, response) => response.end('safe'));
    const named = `https://localhost:${server.port}/`;
    expect(await failure(named)).toMatchObject({ name: 'TlsFailed' });
    expect(await failure(`https://other.localhost:${server.port}/`, { ca: pems.cert })).toMatchObject({
      name: 'TlsFailed',
    });
    expect((await callTo(named, { ca: pems.cert })).body.toString()).toBe('safe');
  });
});
