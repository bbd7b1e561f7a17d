import type { Installation } from '#protocols/canton/installation.ts';

/** By the node's name. */
export type Installations = Readonly<Record<string, Installation>>;

export const isSpliceNode = ({ protocol }: { readonly protocol: string }): boolean =>
  protocol === 'splice' || protocol === 'splice-sv';

const UNKNOWN = 'not known yet: write this page again after the next backup';

/** The part of the recovery page with the settings that Splice's charts and `start.sh` need. */
export function formatSpliceInstallations(
  nodes: readonly { readonly name: string; readonly protocol: string }[],
  installations: Installations = {},
): string[] {
  return nodes.filter(isSpliceNode).flatMap(({ name }) => {
    const { partyHint, nodeIdentifier, migrationId, version } = installations[name] ?? {};
    return [
      `To install Splice again for ${name}:`,
      `  Party hint       ${partyHint ?? UNKNOWN} (validatorPartyHint, or start.sh -p)`,
      `  Node identifier  ${nodeIdentifier ?? UNKNOWN} (nodeIdentifier, or start.sh -P)`,
      `  Migration id     ${migrationId ?? UNKNOWN} (migration.id, or start.sh -m, if you have set it)`,
      `  Splice version   ${version ?? UNKNOWN} (after an upgrade, the recovery names the backup’s version)`,
      '  A newly installed app fails with 401 until its databases are restored. Do not ask for a new onboarding secret.',
      '  On a new cluster, create the Secret of onboardingSecretFrom with any value, or the app’s pod does not start.',
      '',
    ];
  });
}

/** These settings do not come from the config, so they say nothing about whether a page matches it. */
export const removeSpliceInstallations = (page: string): string =>
  page.replace(/^To install Splice again for .*\r?\n(?: {2}.*\r?\n)+/gm, '');
