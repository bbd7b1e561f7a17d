import { queryWithFallback } from '../../../../core/errors.ts';
import { byHand } from '../../../../core/restore/steps.ts';
import { EndReceipt } from '../../../../core/sets/receipts.ts';
import type { Vault } from '../../../../core/vault.ts';
import { parseConnection } from '../../../../io/postgres/connection.ts';
import { withDatabaseServer } from '../../../../io/postgres/servers/database-server.ts';
import { HELM_DATABASE } from '../../../../protocols/canton/other-databases.ts';
import { readDocument } from '../../../../vault/logs/documents.ts';
import { findNewestManifest } from '../../../../vault/sets/newest.ts';
import type { LedgerNeeds } from '../../contracts/ledger.ts';
import type { RunState, Step, StepSource } from '../../contracts/recovery.ts';
import type { RecoveredNode } from '../../deployment/node.ts';
import { warnOnFailure } from '../../records/entries.ts';
import { resolveSourcesWithSuperuserLogin } from '../../shared/sources.ts';
import { buildReadinessStep, describeLockedOutUsers, listUncheckedReadiness } from './splice-app.ts';
import { buildVersionStep, type VersionedBackup } from './splice-version.ts';

/** What a Splice node needs besides its data. */
export async function buildSpliceNeeds({ vault, checksOnly }: StepSource, node: RecoveredNode): Promise<LedgerNeeds> {
  const { name, deployment } = node;
  const { answer: backup } = await queryWithFallback(() => readVersionedBackup(vault, node), undefined);
  const hasServer = Object.values(node.config?.components ?? {}).some(({ postgres }) => postgres !== undefined);
  const databases = deployment.kubernetes === undefined || !hasServer ? [] : [buildHelmDatabaseStep(node)];
  const app = {
    readiness: [buildReadinessStep(node, checksOnly === true)],
    listFindings: async (run: RunState) => [
      ...listUncheckedReadiness(run, node),
      ...(await describeLockedOutUsers(run, node)),
    ],
  };
  if (backup === undefined) return { facts: [], version: [], databases, ...app };

  const facts = [
    `The ${node.sets.length === 0 ? 'newest ' : ''}backup of ${name} is from Splice ${backup.version}: start it with that version, or with a newer one if the network requires it.`,
  ];
  return {
    facts,
    version: (deployment.compose ?? deployment.kubernetes) === undefined ? [] : [buildVersionStep(node, backup)],
    databases,
    ...app,
  };
}

async function readVersionedBackup(vault: Vault, { name, sets }: RecoveredNode): Promise<VersionedBackup | undefined> {
  const manifest = sets[0]?.manifest ?? (await findNewestManifest(vault, name));
  const identities = manifest?.components.find(({ role }) => role === 'identities');
  if (manifest === undefined || identities === undefined) return undefined;

  const version = (await readDocument(vault, identities.end.key, EndReceipt))?.value.versions['splice'];
  return version === undefined ? undefined : { version, facts: manifest.facts };
}

const buildHelmDatabaseStep = ({ name, prepared, parts }: RecoveredNode): Step => ({
  id: `${HELM_DATABASE}-${name}`,
  title: `Create the empty database ${HELM_DATABASE} for ${name}`,
  directions: [
    byHand(
      `create the database ${HELM_DATABASE} on each server that lacks it`,
      'the pods of Splice’s charts wait for it',
    ),
  ],
  action: async ({ ctx }) => {
    const sources = prepared && (await resolveSourcesWithSuperuserLogin(ctx, prepared));
    for (const source of parts.flatMap(({ component, role }) =>
      role === 'app' ? [] : (sources?.get(component) ?? []),
    )) {
      await warnOnFailure(ctx, `the database ${HELM_DATABASE} was not created`, () =>
        withDatabaseServer(source, { environment: ctx.childEnv }, async (server) => {
          if ((await server.queryOwnership(HELM_DATABASE)) === undefined)
            await server.create(HELM_DATABASE, parseConnection(source).database);
        }),
      );
    }
  },
});
