import { mergeFindings, type Notice } from '#core/restore/notices.ts';
import { byHand } from '#core/restore/steps.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import type { DatabaseOrFailoverPlan, LedgerNeeds } from '#features/restore/contracts/ledger.ts';
import type { Step, StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { warnOnFailure } from '#features/restore/records/entries.ts';
import { resolveSourcesWithSuperuserLogin } from '#features/restore/shared/sources.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { HELM_DATABASE } from '#protocols/canton/other-databases.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { restoresParticipant } from './apps.ts';
import { buildParticipantNeeds, WHEN_TO_SUBMIT } from './needs.ts';
import { buildReadinessStep, listUncheckedReadiness } from './splice-app.ts';
import { checkStartOptions } from './splice-start.ts';
import { buildVersionStep, type VersionedBackup } from './splice-version.ts';
import { buildWalletNotice, findLockedOutUsers } from './splice-wallets.ts';

/** What a Splice node needs besides its data. */
export async function buildSpliceNeeds(
  source: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<LedgerNeeds> {
  const { name, deployment } = node;
  const cluster = deployment.kubernetes ?? deployment.eks;
  const needs = await buildParticipantNeeds(source, node, plan, { isScheduleSetByApp: true });
  const backup = await readUnlessVaultLost(
    () => source.vault,
    () => readVersionedBackup(source.vault, node),
  );
  const hasServer = Object.values(node.config?.components ?? {}).some(({ postgres }) => postgres !== undefined);
  const start = checkStartOptions(node);

  const unversioned: LedgerNeeds = {
    ...needs,
    facts: [...start.facts, ...needs.facts],
    version: [...start.steps, ...needs.version],
    notices: [
      ...needs.notices,
      ...(restoresParticipant(node) ? [buildPaymentNotice(node), buildWalletNotice(node)] : []),
    ],
    databases: cluster === undefined || !hasServer ? [] : [buildHelmDatabaseStep(node)],
    readiness: [buildReadinessStep(node, source.checksOnly === true), ...needs.readiness],
    listFindings: async (run) =>
      mergeFindings([
        { notices: listUncheckedReadiness(run, node) },
        await needs.listFindings(run),
        await findLockedOutUsers(run, node),
      ]),
  };
  if (backup === undefined) return unversioned;

  return {
    ...unversioned,
    facts: [
      `The ${node.sets.length === 0 ? 'newest ' : ''}backup of ${name} is from Splice ${backup.version}: start it with that version, or with a newer one if the network requires it.`,
      ...unversioned.facts,
    ],
    version:
      (deployment.compose ?? cluster) === undefined
        ? needs.version
        : [...unversioned.version, buildVersionStep(node, backup)],
  };
}

/** The app connects the participant, so it cannot wait for it. A transfer offer spends nothing, so the ledger accepts a second one. */
const buildPaymentNotice = ({ name }: RecoveredNode): Notice => ({
  code: 'DUPLICATE_PAYMENTS',
  node: name,
  message: `Until ${name} has caught up, a payment can be made twice: it can accept a repeated transfer offer, even with the same tracking id. Before the start, stop the clients that retry payments, and any sweep that makes offers. ${WHEN_TO_SUBMIT}`,
});

async function readVersionedBackup(vault: Vault, { name, sets }: RecoveredNode): Promise<VersionedBackup | undefined> {
  const manifest = sets[0]?.manifest ?? (await findNewestManifest(vault, name));
  const identities = manifest?.components.find(({ role }) => role === 'identities');
  if (manifest === undefined || identities === undefined) return undefined;

  const version = (await readDocument(vault, identities.end.key, EndReceipt))?.value.versions['splice'];
  return version === undefined ? undefined : { version, facts: manifest.facts };
}

const buildHelmDatabaseStep = ({ name, protocol, prepared, parts }: RecoveredNode): Step => ({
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
    // A validator's `app` is not part of Splice, but a super validator's are its SV app, Scan and validator app.
    const ofSplice = parts.filter(({ role }) => role !== 'app' || protocol.name === 'splice-sv');
    for (const source of ofSplice.flatMap(({ component }) => sources?.get(component) ?? [])) {
      await warnOnFailure(ctx, `the database ${HELM_DATABASE} was not created`, () =>
        withDatabaseServer(source, { environment: ctx.childEnv }, async (server) => {
          if ((await server.queryOwnership(HELM_DATABASE)) === undefined)
            await server.create(HELM_DATABASE, parseConnection(source).database);
        }),
      );
    }
  },
});
