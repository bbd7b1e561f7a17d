import { describe, expect, test } from '@jest/globals';
import { findHttpUrlProblem, toRpcEndpoint } from '#protocols/schema/rpc-address.ts';
import { dumpError } from '../../support/errors.ts';

const basic = (text: string) => `Basic ${Buffer.from(text).toString('base64')}`;

describe('the address of a node', () => {
  test.each([
    [
      'user and password',
      'https://app:pa%2Fss%40w@n.example.com:1/a/b?c=@',
      'https://n.example.com:1/a/b?c=@',
      'app:pa/ss@w',
    ],
    ['a password with a colon', 'http://app:a:b@127.0.0.1:8545', 'http://127.0.0.1:8545', 'app:a:b'],
    ['a password alone', 'http://:token@127.0.0.1', 'http://127.0.0.1', ':token'],
  ])('credentials in a node’s URL (%s) are sent in a header instead', (_, url, called, credentials) => {
    expect(toRpcEndpoint({ name: 'n', url })).toEqual({ name: 'n', url: called, authorization: basic(credentials) });
  });

  test('a node’s URL may be combined with separately configured credentials', () => {
    const url = 'http://127.0.0.1:8545/x@y';
    expect(toRpcEndpoint({ name: 'n', url })).toEqual({ name: 'n', url });
    expect(toRpcEndpoint({ name: 'n', url, auth: { user: 'ü', password: ':' } }).authorization).toBe(basic('ü::'));
    expect(toRpcEndpoint({ name: 'n', url, auth: { bearer: 'Bearer ey.J0\n' } }).authorization).toBe('Bearer ey.J0');
  });

  test.each([
    ['both', 'http://app:sentinel@127.0.0.1', { bearer: 'sentinel' }, 'remove one of them'],
    ['a token with a line break', 'http://127.0.0.1', { bearer: 'sentinel\r\nx: y' }, 'its token'],
    ['an invalid percent escape', 'http://app:sentinel%@127.0.0.1', undefined, '%25'],
    ['a password that ends the host', 'http://app:senti#nel@127.0.0.1', undefined, '%25'],
  ])('invalid credentials for a node (%s) are refused, and not printed', (_, url, auth, problem) => {
    let refused: unknown;
    try {
      toRpcEndpoint({ name: 'bank-b', url, ...(auth && { auth }) });
    } catch (error) {
      refused = error;
    }
    expect(refused).toMatchObject({ name: 'NodeAddressInvalid', message: expect.stringContaining('bank-b') });
    expect(dumpError(refused)).toContain(problem);
    expect(dumpError(refused)).not.toContain('senti');
  });

  test.each([
    ['127.0.0.1:8545', 'http:// or https:// is missing'],
    ['localhost:8545', 'http:// or https:// is missing'],
    ['node.example.com', 'http:// or https:// is missing'],
    ['/data/geth.ipc', 'http:// or https:// is missing'],
    ['ws://127.0.0.1:8546', 'not WebSocket'],
    ['wss://node.example.com', 'not WebSocket'],
    ['ftp://node.example.com', 'begins with http://'],
    ['http://', 'not a valid URL'],
  ])('the invalid node URL %s is recognized, and the error says what to write', (url, problem) => {
    expect(findHttpUrlProblem(url)).toContain(problem);
  });
});
