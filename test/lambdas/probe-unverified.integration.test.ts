import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { parseStepInput } from '#core/step.ts';
import { explainUnverified, writeAuthorities } from '#lambdas/probe/authorities.ts';
import { probe } from '#lambdas/probe/contract.ts';
import { run } from '#lambdas/probe/run.ts';
import { createCaptureHttp } from '#lambdas/start-capture/outbound.ts';
import { createFakeRds } from '../fakes/snapshots/rds.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startProbedServer } from '../support/snapshots/probe.ts';

describeWithPostgres('a default probe whose runtime has no certificate authorities', () => {
  let server: Awaited<ReturnType<typeof startProbedServer>>;
  beforeAll(async () => void (server = await startProbedServer()));
  afterAll(() => server.stop());

  test.each([
    ['il-central-1', /lacks the certificate authorities of RDS in il-central-1.*`probe: false`/],
    ['us-gov-west-1', /lacks the certificate authorities of RDS in us-gov-west-1/],
    ['cn-north-1', /lacks the certificate authorities of RDS in cn-north-1/],
    ['eu-central-1', /current certificate of RDS/],
  ])('does not log in to an unverified server in %s, and says why', async (region, remedy) => {
    const rds = createFakeRds({ now: () => new Date(0) });
    rds.addInstance('ledger', { Endpoint: { Address: '127.0.0.1', Port: server.port } });
    const database = { component: 'participant', kind: 'instance', id: 'ledger', login: 'arn:login' } as const;
    const question = { node: 'one', component: 'participant', identifier: 'ledger', question: 'positions' };

    const output = await run(parseStepInput(probe, question), {
      deployed: { network: 'acme', node: 'one', protocol: 'canton', databases: [{ ...database, role: 'participant' }] },
      caFile: writeAuthorities(region, `${server.folder}/missing.pem`, server.folder),
      rds: createSnapshotRestorer(rds.client()),
      readSecret: async () => JSON.stringify({ username: 'postgres', password: server.password }),
      signToken: async () => '',
      http: (urls, settings) => createCaptureHttp({}, urls, true, settings),
    });

    expect(explainUnverified(output, region)).toMatchObject({
      failure: { name: 'ServerNotVerified', remedy: expect.stringMatching(remedy) },
    });
  });
});
