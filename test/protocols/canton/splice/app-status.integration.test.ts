import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import { ledgerChecks } from '#features/checks/nodes/ledgers.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { requireAlive } from '#features/restore/steps/running.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { buildReadinessStep } from '#ledgers/canton/restore/splice-app.ts';
import { fetchAppStatus } from '#protocols/canton/splice/app-status.ts';
import { loadTestContext } from '#test/support/context.ts';
import { serve } from '#test/support/loopback.ts';

const calls = createHttpCalls(new AbortController().signal);
const NO_LIMIT_MS = 600_000;

describe('the status of a Splice app', () => {
  test.each([
    [200, 'text/plain', 'ready'],
    [503, 'text/plain', 'not-ready'],
    [502, 'text/html', 'not-ready'],
    [200, 'text/html', 'unknown'],
    [401, 'text/html', 'unknown'],
    [403, 'text/plain', 'unknown'],
    [404, 'text/plain', 'unknown'],
  ])('status %d with %s means %s, and the version is still read', async (status, type, readiness) => {
    await using app = await serve((request, response) =>
      request.url === '/api/sv/version'
        ? response.end('{"version":"0.7.3"}')
        : response.writeHead(status, { 'content-type': type }).end(),
    );
    const found = await fetchAppStatus(`${app.origin}/api/sv/`, calls, NO_LIMIT_MS);
    expect(found).toMatchObject({ readiness, version: '0.7.3' });
  });

  test('an app that never responds is unreachable', async () => {
    await using app = await serve(() => undefined);
    expect(await fetchAppStatus(app.origin, calls, 20)).toEqual({
      readiness: 'unreachable',
      detail: expect.any(String),
    });
  });

  test('is unknown without an address', async () => {
    expect(await fetchAppStatus(undefined, calls)).toMatchObject({ readiness: 'unknown' });
  });
});

describe('an app that only the probe reaches', () => {
  afterEach(() => void jest.restoreAllMocks());

  test.each([
    [{ readiness: 'ready', version: '0.7.3' }, 'ok', 'done'],
    [{ readiness: 'not-ready', detail: 'answered 503' }, 'fail', 'not-done'],
    [{ readiness: 'unreachable', detail: 'refused' }, 'warn', 'unknown'],
  ])('with the status %j, `doctor` reports %s, and the recovery’s step is %s', async (answer, level, state) => {
    await using stack = new AsyncDisposableStack();
    const cwd = stack.adopt(await mkdtemp(join(tmpdir(), 'ledgerhold-app-')), (each) => rm(each, { recursive: true }));
    const ingress = stack.use(await serve((_, response) => response.writeHead(302, { location: '/login' }).end()));
    const lambda = stack.use(await serve((_, response) => response.end(JSON.stringify({ answer }))));
    const keys = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_EC2_METADATA_DISABLED: 'true' };
    jest.replaceProperty(process, 'env', { ...keys, AWS_ENDPOINT_URL: lambda.origin });
    const url = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login' };
    const database = { rds: 'ledger', positions: { url, databaseName: 'node' } };
    const validator = {
      name: 'one',
      protocol: 'splice',
      identities: { keptElsewhere: 'in the safe', url: `${ingress.origin}/api/validator` },
      components: { 'validator-app': database, participant: { ...database, rds: 'participant' } },
      probe: { subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] },
    };
    const aws = { account: '111111111111', region: 'eu-central-1' };
    const rest = { vault: { folder: './vault' }, encryption: 'none', signing: { keyFile: './key.pem' } };
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      JSON.stringify({ network: 'acme', aws, ...rest, nodes: [validator] }),
    );
    const ctx = await loadTestContext({ cwd, env: { XDG_STATE_HOME: cwd } });
    const [config] = ctx.config.nodes;

    const check = ledgerChecks.find(({ id }) => id === 'app-readiness');
    expect(await check?.run({ ...ctx, nodes: [{ node: config }] } as never)).toMatchObject([{ level }]);
    const step = buildReadinessStep({ name: 'one', config } as RecoveredNode, true);
    expect(await step.check?.({ ctx, notes: createNotes() } as RunState)).toMatchObject({ state });
  });
});

test('a recovery asks for the readiness again after it has started the node again', () => {
  const node = { name: 'one' } as RecoveredNode;
  expect(requireAlive(node).restoredBy).toContain(buildReadinessStep(node, false).id);
});
