import { createLambdaExecutionsClient, fetchMachineCreationDate } from '#aws/deployment/executions.ts';
import { openProbe } from '#aws/deployment/probe.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { fetchHighestSnapshotQuotaPercent } from '#aws/snapshots/quotas.ts';
import { requireSourceUsableInTurn } from '#aws/snapshots/source.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { startMissingBackups } from './contract.ts';
import { run } from './run.ts';

/** Enough for a cold start and the 10 s after which the probe reports an unreachable database. */
const PROBE_TIMEOUT_SECONDS = 20;

export const handler = serve(startMissingBackups, run, (env, journal) => {
  const rds = createRdsClient();
  const signer = createLambdaSigner(env.SIGNING_KEY);
  return {
    ...createVaultPorts(env),
    journal,
    machine: createLambdaExecutionsClient(env.BACKUP_MACHINE),
    readKeys: async () => [await signer.publicKeyPem()],
    fetchDeployedAt: () => fetchMachineCreationDate(env.BACKUP_MACHINE),
    inspectSource: (kind, id) => requireSourceUsableInTurn(kind, id, { rds }),
    fetchQuotaPercent: () => fetchHighestSnapshotQuotaPercent(rds),
    queryInventory: ({ network, node }, component, identifier) =>
      openProbe({ network, node, timeoutSeconds: PROBE_TIMEOUT_SECONDS })
        .openDatabase(component, identifier)
        .readInventory(),
    answers: (url) =>
      createGuardedHttp({ origins: [], hosts: [new URL(url).hostname] })(url).then(
        ({ status }) => status < 500,
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no answer is the answer, and the alarm stays
        () => false,
      ),
  };
});
