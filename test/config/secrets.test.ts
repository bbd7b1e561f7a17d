import { describe, expect, test } from '@jest/globals';
import { omitSecretVariables, readSecret, SecretMissing, type SecretSources } from '#config/secrets.ts';

const sources = (over: Partial<SecretSources> = {}): SecretSources => ({
  env: { SET: 'from the environment', EMPTY: '' },
  readFile: async () => 'from the file\n',
  secretsManager: async (id) => `from ${id}`,
  ...over,
});

describe('readSecret', () => {
  test('a secret is read from each supported source, without its trailing newline', async () => {
    expect(await readSecret({ env: 'SET' }, sources())).toBe('from the environment');
    expect(await readSecret({ env: 'SET' }, sources({ env: { SET: 'a\r\n' } }))).toBe('a');
    expect(await readSecret({ env: 'SET' }, sources({ env: { SET: 'a\r' } }))).toBe('a');
    expect(await readSecret({ file: './x' }, sources())).toBe('from the file');
    expect(await readSecret({ secretsManager: 'arn:x' }, sources())).toBe('from arn:x');
  });

  test('reading a missing or empty secret fails with an error', async () => {
    await expect(readSecret({ env: 'UNSET' }, sources())).rejects.toThrow(SecretMissing);
    await expect(readSecret({ env: 'EMPTY' }, sources())).rejects.toThrow('EMPTY is empty');
    await expect(readSecret({ file: './x' }, sources({ readFile: async () => '\n' }))).rejects.toThrow('./x is empty');
    const gone = sources({ readFile: async () => Promise.reject(new Error('ENOENT')) });
    await expect(readSecret({ file: './gone' }, gone)).rejects.toThrow('./gone cannot be read');
  });
});

describe('withoutSecrets', () => {
  test('redaction removes the configured secrets from a text wherever they appear, and nothing else', () => {
    const config = {
      nodes: [{ auth: { clientSecret: { env: 'SECRET' } }, url: { env: 'URL' } }],
      other: { file: 'PATH' },
    };
    const env = { SECRET: 'a', URL: 'b', PATH: '/bin', DOCKER_HOST: 'c' };
    expect(omitSecretVariables(env, config)).toEqual({ PATH: '/bin', DOCKER_HOST: 'c' });
  });
});
