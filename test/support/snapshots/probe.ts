import { randomUUID } from 'node:crypto';
import { chmod, chown, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import pg from 'pg';
import { openProbe } from '#aws/deployment/probe.ts';
import { PARTICIPANT_SCHEMA } from '#cli/demo/network/schema.ts';
import type { Probe } from '#core/aws/probe.ts';
import { parseStepInput, parseStepOutput } from '#core/step.ts';
import { probe } from '#lambdas/probe/contract.ts';
import { type ProbePorts, run } from '#lambdas/probe/run.ts';
import { createLoopbackCertificate } from '../certificate.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { VALIDATOR_ID } from '../sets/canton-facts.ts';

/** Starts PostgreSQL with TLS. Its database `postgres` has a participant at offset 7, with one private key. */
export async function startProbedServer() {
  const server = await startTestPostgres();
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-probe-'));
  await chmod(folder, 0o755);
  const { key, cert } = await createLoopbackCertificate();
  const caFile = join(folder, 'server.crt');
  const keyFile = join(folder, 'server.key');
  await writeFile(caFile, cert);
  await writeFile(keyFile, key, { mode: 0o600 });
  const { uid, gid } = await stat(server.socketDir);
  await chown(keyFile, uid, gid);
  const admin = new pg.Client({ connectionString: server.url('postgres'), application_name: 'canton' });
  await admin.connect();
  for (const setting of [`ssl_cert_file = '${caFile}'`, `ssl_key_file = '${keyFile}'`, 'ssl = on'])
    await admin.query(`ALTER SYSTEM SET ${setting}`);
  await admin.query('SELECT pg_reload_conf()');
  while ((await admin.query('SHOW ssl')).rows[0].ssl !== 'on') await admin.query('SELECT pg_sleep(0.01)');
  const [, name, namespace] = VALIDATOR_ID.split('::');
  const privateKey = randomUUID().replaceAll('-', '');
  await admin.query(`${PARTICIPANT_SCHEMA}
    INSERT INTO common_node_id VALUES ('${name}', '${namespace}');
    INSERT INTO lapi_parameters (ledger_end, participant_id) VALUES (7, '${name}::${namespace}');
    INSERT INTO common_crypto_private_keys VALUES ('1220aa', NULL, 0, decode('${privateKey}', 'hex'))`);
  const stop = async () => {
    await admin.end();
    await server.stop();
    await rm(folder, { recursive: true });
  };
  return { ...server, admin, folder, caFile, privateKey, stop };
}

/** The real client of a probe whose Lambda runs in this process. */
export function openProbeInProcess(ports: ProbePorts): Probe {
  const send = async ({ input }: InvokeCommand) => {
    const request = parseStepInput(probe, JSON.parse(String(input.Payload as Buffer)));
    return { Payload: Buffer.from(JSON.stringify(parseStepOutput(probe, await run(request, ports)))) };
  };
  return openProbe(ports.deployed, { send } as unknown as LambdaClient);
}
