import { queryWithFallback } from '../../../../core/errors.ts';
import { byHand, cannotTell, DONE, notDone } from '../../../../core/restore/steps.ts';
import { EndReceipt } from '../../../../core/sets/receipts.ts';
import type { Vault } from '../../../../core/vault.ts';
import { parseConnection } from '../../../../io/postgres/connection.ts';
import { withDatabaseServer } from '../../../../io/postgres/servers/database-server.ts';
import { HELM_DATABASE } from '../../../../protocols/canton/other-databases.ts';
import { readDocument } from '../../../../vault/documents.ts';
import { findNewestManifest } from '../../../../vault/sets/newest.ts';
import type { LedgerNeeds } from '../../contracts/ledger.ts';
import type { RunState, Step, StepSource } from '../../contracts/recovery.ts';
import type { RecoveredNode } from '../../deployment/node.ts';
import { readInstalledSplice } from '../../deployment/query-deployment.ts';
import { warnOnFailure } from '../../records/entries.ts';
import { resolveSourcesWithSuperuserLogin } from '../../shared/sources.ts';
import { buildReadinessStep, describeLockedOutUsers, listUncheckedReadiness } from './splice-app.ts';

/** What a Splice node needs besides its data. */
export async function buildSpliceNeeds({ vault, checksOnly }: StepSource, node: RecoveredNode): Promise<LedgerNeeds> {
  const { name, deployment } = node;
  const { answer: version } = await queryWithFallback(() => readSpliceVersion(vault, node), undefined);
  const hasServer = Object.values(node.config?.components ?? {}).some(({ postgres }) => postgres !== undefined);
  const databases = deployment.kubernetes === undefined || !hasServer ? [] : [buildHelmDatabaseStep(node)];
  const app = {
    readiness: [buildReadinessStep(node, checksOnly === true)],
    listFindings: async (run: RunState) => [
      ...listUncheckedReadiness(run, node),
      ...(await describeLockedOutUsers(run, node)),
    ],
  };
  if (version === undefined) return { facts: [], version: [], databases, ...app };
  const step: Step = {
    id: `version-${name}`,
    title: `Make sure that Splice ${version} is installed for ${name}`,
    action: 'person',
    directions: [
      byHand(
        `install Splice ${version}, or choose a backup of the installed version with --set`,
        'an older Splice cannot use these databases, and a newer one migrates them',
      ),
    ],
    isSkippable: true,
    check: async ({ ctx }) => {
      const installed = await readInstalledSplice(deployment, ctx.childEnv);
      if (installed === undefined) return cannotTell('the deployment does not say its version');
      return installed.replace(/^v/, '') === version ? DONE : notDone(`Splice ${installed} is installed`);
    },
  };
  const facts = [
    `The ${node.sets.length === 0 ? 'newest ' : ''}backup of ${name} is from Splice ${version}: start it with that version.`,
  ];
  return {
    facts,
    version: (deployment.compose ?? deployment.kubernetes) === undefined ? [] : [step],
    databases,
    ...app,
  };
}

async function readSpliceVersion(vault: Vault, { name, sets }: RecoveredNode): Promise<string | undefined> {
  const manifest = sets[0]?.manifest ?? (await findNewestManifest(vault, name));
  const identities = manifest?.components.find(({ role }) => role === 'identities');
  return identities && (await readDocument(vault, identities.end.key, EndReceipt))?.value.versions['splice'];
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
