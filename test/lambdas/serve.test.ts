import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import * as z from 'zod';
import { parseCause } from '#core/aws/executions.ts';
import { defineStep } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { markPushback } from '#io/async/pushback.ts';
import { withRetry } from '#io/async/retry.ts';
import { serve } from '#lambdas/serve.ts';

const double = defineStep({
  name: 'double',
  env: ['FACTOR', 'PREFIX'],
  input: z.strictObject({ n: z.number() }),
  output: z.strictObject({ n: z.number() }),
  errors: [VaultUnavailable],
});

let written: string[] = [];
beforeEach(() => {
  written = [];
  for (const stream of [process.stdout, process.stderr]) {
    jest.spyOn(stream, 'write').mockImplementation((text) => written.push(String(text)) > 0);
  }
});
afterEach(() => {
  jest.restoreAllMocks();
});

/** The lines of the log, as JSON; what the logger adds of itself left out. */
const lines = () =>
  written
    .join('')
    .trim()
    .split('\n')
    .map((line) => {
      const { timestamp: _, service: __, sampling_rate: ___, ...rest } = JSON.parse(line) as Record<string, unknown>;
      return rest;
    });

describe('a step’s Lambda handler', () => {
  test('after a denial, the log has its facts, and the workflow also gets the remedy', async () => {
    const denial = { action: 's3:PutObject', policy: 'permissions boundary', isExplicit: true, requestId: '1' };
    const denied = Object.assign(new VaultUnavailable('it is denied', 'Change the boundary.'), { denial });
    const handler = serve(
      double,
      () => Promise.reject(denied),
      () => ({}),
      { FACTOR: '2', PREFIX: '' },
    );

    const thrown = await handler({ n: 1 }).catch((error: Error) => error);

    expect(lines().at(-1)).toMatchObject({ failure: { message: 'it is denied', denial } });
    expect(thrown).toMatchObject({ name: 'VaultUnavailable' });
    const cause = JSON.stringify({ errorMessage: Object(thrown).message });
    expect(parseCause(cause)).toEqual({ message: 'it is denied', remedy: 'Change the boundary.' });
  });

  test('a step gets its own variables, the optional ones that are set, and no others', () => {
    const wanted = { FACTOR: '2', PREFIX: '', VAULT_SSE: 'aws:kms' };
    const createPorts = jest.fn((_env: object) => ({}));

    serve(double, async (input) => input, createPorts, { ...wanted, OTHER: '1' });

    expect(createPorts.mock.calls[0]?.[0]).toEqual(wanted);
  });

  test('a Lambda handler builds its dependencies from the environment once, and reuses them', async () => {
    let made = 0;
    const handler = serve(
      double,
      async ({ n }, { factor }: { factor: number }) => ({ n: n * factor }),
      ({ FACTOR }) => ({ factor: Number(FACTOR), made: ++made }),
      { FACTOR: '2', PREFIX: '' },
    );
    expect([await handler({ n: 1 }), await handler({ n: 0 })]).toEqual([{ n: 2 }, { n: 0 }]);
    expect(made).toBe(1);
  });

  test('a Lambda’s code gets only the environment variables that it declares, including empty ones', () => {
    const given: unknown[] = [];
    serve(
      double,
      async (input) => input,
      (env) => given.push(env),
      { FACTOR: '2', PREFIX: '', AWS_SECRET_ACCESS_KEY: 'x' },
    );
    expect(given).toEqual([{ FACTOR: '2', PREFIX: '' }]);
  });

  test('a Lambda handler reports every missing environment variable before the first call', () => {
    expect(() => serve(double, async (input) => input, Object, {})).toThrow(
      expect.objectContaining({ name: 'EnvironmentIncomplete', message: expect.stringContaining('FACTOR, PREFIX') }),
    );
  });

  test('a Lambda handler refuses input or output that does not match the schema, without echoing it', async () => {
    const handler = serve(double, async () => ({ n: 'secret' }) as never, Object, { FACTOR: '', PREFIX: '' });
    for (const event of [{ n: 'secret' }, { n: 1, secret: 2 }, undefined, { n: 1 }]) {
      await expect(handler(event)).rejects.toMatchObject({
        name: 'ContractBroken',
        message: expect.not.stringMatching(/'secret'|: secret/),
      });
    }
  });

  test('a Lambda handler rethrows an error unchanged', async () => {
    const error = new VaultUnavailable('it is away', 'Wait.');
    const handler = serve(double, () => Promise.reject(error), Object, { FACTOR: '', PREFIX: '' });
    await expect(handler({ n: 1 })).rejects.toBe(error);
  });
});

const capture = defineStep({
  name: 'capture',
  env: [],
  input: z.strictObject({
    ticket: z.strictObject({
      network: z.string(),
      node: z.string(),
      slot: z.string(),
      fence: z.int(),
      component: z.string(),
    }),
    handle: z.string(),
  }),
  output: z.strictObject({ ended: z.boolean(), handle: z.string() }),
  errors: [VaultUnavailable],
});
const ticket = {
  network: 'acme',
  node: 'validator-1',
  slot: '2026-01-01T00:00:00Z',
  fence: 2,
  component: 'participant',
};
const event = { ticket, handle: 'sentinel-in' };
const context = { awsRequestId: 'request-1' };

test('a Lambda fails with the server’s error instead of waiting beyond its remaining time', async () => {
  const refusal = markPushback(new VaultUnavailable('slow down', 'Wait.'), {
    kind: 'slow-down',
    retryAfterSeconds: 20,
  });
  const pause = jest.fn(async () => {});
  const run = () =>
    withRetry(async (attempt) => (attempt === 1 ? Promise.reject(refusal) : { n: 2 }), {
      delays: [],
      pause,
      isRetryable: () => true,
    });
  const handler = serve(double, run, Object, { FACTOR: '2', PREFIX: '' });
  const invoke = (seconds: number) => handler({ n: 1 }, { ...context, getRemainingTimeInMillis: () => seconds * 1000 });

  await expect(invoke(24)).rejects.toBe(refusal);
  expect(pause).not.toHaveBeenCalled();
  expect(await invoke(60)).toEqual({ n: 2 });
});

describe('the log of a step', () => {
  test('a Lambda logs each call’s node and outcome, but not its whole input and output', async () => {
    const handler = serve(capture, async () => ({ ended: false, handle: 'sentinel-out' }), Object, {});
    await handler(event, context);
    const about = { level: 'INFO', step: 'capture', request: 'request-1', ...ticket };
    expect(lines()).toEqual([
      { ...about, message: 'started' },
      { ...about, message: 'ended', ended: false },
    ]);
    expect(written.join('')).not.toContain('sentinel');
  });

  test('a Lambda logs a failure with its suggested fix and its Step Functions execution', async () => {
    const claim = defineStep({
      ...capture,
      name: 'claim',
      input: z.strictObject({ run: z.looseObject({}), holder: z.string() }),
    });
    const handler = serve(claim, () => Promise.reject(new VaultUnavailable('it is away', 'Wait.')), Object, {});
    await expect(handler({ run: { ...ticket, pollSeconds: 20 }, holder: 'execution-1' })).rejects.toThrow('it is away');
    const about = { step: 'claim', holder: 'execution-1', ...ticket };
    expect(lines()).toEqual([
      { level: 'INFO', message: 'started', ...about },
      {
        level: 'ERROR',
        message: 'failed',
        ...about,
        failure: { name: 'VaultUnavailable', message: 'it is away', remedy: 'Wait.' },
      },
    ]);
  });

  test('a Lambda logs only the name of a third-party error, since its message may quote the input', async () => {
    const handler = serve(capture, async () => JSON.parse('{ "key": sentinel }') as never, Object, {});
    await expect(handler(event)).rejects.toThrow(SyntaxError);
    expect(lines().at(-1)).toMatchObject({ message: 'failed', failure: { name: 'SyntaxError' } });
    expect(written.join('')).not.toContain('sentinel');
  });

  test('a Lambda logs that an input was rejected, without its content', async () => {
    const handler = serve(capture, async () => ({ ended: true, handle: '' }), Object, {});
    await expect(handler({ ticket: { ...ticket, node: 7 }, handle: 'sentinel' })).rejects.toThrow('cannot use');
    expect(lines()).toEqual([
      expect.objectContaining({ message: 'failed', failure: expect.objectContaining({ name: 'ContractBroken' }) }),
    ]);
    expect(written.join('')).not.toContain('sentinel');
  });
});
