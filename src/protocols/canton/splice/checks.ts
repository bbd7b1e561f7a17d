import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NodeCheck } from '../../contracts/ledger.ts';
import { getBackupSynchronizers } from '../synchronizers.ts';
import { getSynchronizerSerial, toLogicalSynchronizerId } from '../upgrades.ts';
import { describeReadinessProblem, isAnswered, readAppStatus } from './app-status.ts';
import { createIdentitiesComponent, getIdentitiesApiUnlessKeptElsewhere, listAllowedOrigins } from './captures.ts';
import { fetchIdentities } from './identities.ts';
import { describeSynchronizerChange, fetchScanFacts, listUnavailableFacts } from './scan.ts';
import type { SpliceNode } from './schema.ts';

/** Checks that the validator's endpoint returns the node's identities. Stores nothing. */
export const identitiesCheck: NodeCheck<SpliceNode> = {
  id: 'identities',
  title: 'identities',
  isProbe: true,
  run: async (node, ports) => {
    const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
    if (source === undefined)
      return [{ level: 'ok', text: `${node.name}: ${createIdentitiesComponent(node).source.at}` }];
    const http = ports.http(listAllowedOrigins(node));
    const { body, id, keys, class: form } = await fetchIdentities(source, { ...ports, http });
    body.fill(0);
    const state = form === 'kms' ? 'in a KMS' : 'can be backed up';
    return [{ level: 'ok', text: `${node.name}: ${id}, ${formatCount(keys, 'key')} ${state}` }];
  },
};

/** Only `doctor` runs it, so that an ordinary restart of the app raises no alarm. */
export const readinessCheck: NodeCheck<SpliceNode> = {
  id: 'app-readiness',
  title: 'app',
  isProbe: true,
  run: async ({ name, identities }, ports) => {
    const status = await readAppStatus(identities.url, ports);
    const problem = describeReadinessProblem(name, status);
    if (problem === undefined) return [toOkFinding(`${name}: ready, Splice ${status.version ?? 'of unknown version'}`)];
    if (isAnswered(status))
      return [
        toFailFinding(
          'IDENTITIES_UNAVAILABLE',
          problem,
          'Wait until the app has finished starting. If it keeps restarting, read its log.',
        ),
      ];
    const remedy =
      identities.url === undefined
        ? 'Add `url` to `identities`, beside `keptElsewhere`. It needs no login, and backups then record the Splice version.'
        : 'Check `identities.url`, that the app runs, and that this machine or the node’s probe can reach it.';
    return [toSkippedFinding('IDENTITIES_UNCHECKED', problem, remedy)];
  },
};

/** Checks the Scan in the config, and shows the state of the network. */
export const scanCheck: NodeCheck<SpliceNode> = {
  id: 'scan',
  title: 'Scan',
  run: async ({ name, scan }, { http, signal, newestSet }) => {
    if (scan === undefined) return [];
    const facts = await fetchScanFacts(scan, http([scan]), signal);
    const { serial, logicalSynchronizer, migrationId } = facts;
    const findings = listUnavailableFacts(facts).map(
      (text): CheckFinding => toWarnFinding('SCAN_PROBLEM', `${name}: ${text}`, SCAN_REMEDY),
    );
    if (findings.length === 0)
      findings.push(toOkFinding(`${name}: ${logicalSynchronizer}, serial ${serial}, migration ${migrationId}`));
    const newest = await newestSet();
    if (newest !== undefined) findings.push(...checkMissedUpgrade(newest));
    const upgraded = newest && describeSynchronizerChange(newest.facts, facts);
    if (newest === undefined || upgraded === undefined) return findings;
    const remedy = `Run \`ledgerhold backup --node ${name}\`.`;
    return [
      ...findings,
      {
        problem: 'SYNCHRONIZER_UPGRADED',
        level: 'warn',
        text: `${formatSetId(name, newest.seq)}: ${upgraded}`,
        remedy,
      },
    ];
  },
};

/** Compares what Scan and the participant said at the same backup. */
function checkMissedUpgrade(backup: Manifest): CheckFinding[] {
  const { node, seq, facts, components } = backup;
  const serials = components
    .filter(({ role }) => role === 'participant')
    .flatMap(({ component }) => getBackupSynchronizers(backup, component))
    .filter((id) => toLogicalSynchronizerId(id) === facts['identities.logicalSynchronizer'])
    .map(getSynchronizerSerial);
  const own = Math.max(...serials);
  const active = Number(facts['identities.serial']);
  if (serials.length === 0 || !(own < active)) return [];
  const text = `${node} had not followed a synchronizer upgrade at ${formatSetId(node, seq)}: it was on serial ${own}, and the network on ${active}`;
  const remedy =
    'Let it catch up while the old synchronizer runs, then back it up. See docs/protocols/splice-disasters.md.';
  return [{ problem: 'UPGRADE_MISSED', level: 'warn', text, remedy }];
}

const SCAN_REMEDY = 'Check `scan`. Backups still work, and record that this was unavailable.';
