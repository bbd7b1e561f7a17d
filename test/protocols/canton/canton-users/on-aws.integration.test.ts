import { expect, test } from '@jest/globals';
import { CaptureSource } from '#core/aws/capture-sources.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import {
  cantonUsersOnAws,
  explainUsersNotOnAws,
  getUsersAwsCaptureSource,
} from '#protocols/canton/canton-users/on-aws.ts';
import { CantonUsersNode } from '#protocols/canton/canton-users/schema.ts';
import { startLedgerApi } from '#test/fakes/canton/ledger-api.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';

const arn = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:ledger-api';
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const nodeWith = (more: object) =>
  CantonUsersNode.parse({
    name: 'users',
    protocol: 'canton-users',
    ledgerApi: 'http://10.0.0.7:7575',
    vpc,
    auth: { tokenUrl: 'https://login.example/token', clientId: 'backup', clientSecret: { secretsManager: arn } },
    ...more,
  });

test('a Lambda logs in to the Ledger API and backs up the participant’s users', async () => {
  await using participant = await startLedgerApi(undefined, { admin: 'admin' });
  const forms: string[] = [];
  await using tokens = await serve(async (request, response) => {
    forms.push(await readRequestBody(request));
    response.setHeader('content-type', 'application/json');
    response.end('{"access_token":"admin","token_type":"Bearer","expires_in":60}');
  });
  const auth = { tokenUrl: `${tokens.origin}/token`, clientId: 'backup', clientSecret: { secretsManager: arn } };
  const source = CaptureSource.parse(getUsersAwsCaptureSource(nodeWith({ ledgerApi: participant.origin, auth })));
  if (!('fetched' in source)) throw new Error('it is captured elsewhere');
  const asked: unknown[] = [];
  const captured = await cantonUsersOnAws.captures['users']?.('users', source.fetched, {
    http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), settings),
    secret: async (secret) => {
      asked.push(secret);
      return 'word';
    },
    now: () => new Date(),
    signal: new AbortController().signal,
    store: async () => ({}) as Artifact,
    readIdentity: async () => undefined,
    recordAbsence: async (why) => Promise.reject(why),
  });
  expect(captured?.reading).toMatchObject({ status: 'known', identity: `PAR::${participant.state.id}` });
  expect(asked).toEqual([{ secretsManager: arn }]);
  expect(forms.join()).toContain('client_secret=word');
});

test.each([
  ['no login', { auth: undefined }, '`auth`'],
  [
    'a secret that only this machine has',
    { auth: { tokenUrl: 'https://a.example', clientId: 'b', clientSecret: { env: 'C' } } },
    '`auth`',
  ],
  ['an address without TLS outside of a private network', { vpc: undefined }, '`ledgerApi`'],
])('a backup of Canton users cannot be deployed to AWS if its config has %s', (_, more, why) => {
  expect(explainUsersNotOnAws(nodeWith(more))).toContain(why);
  expect(getUsersAwsCaptureSource(nodeWith(more))).toHaveProperty('elsewhere');
});
