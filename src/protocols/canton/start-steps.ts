import { formatCount } from '../../core/format-count.ts';
import type { Command } from '../../core/restore/plan.ts';
import { type Changes, describePackages } from '../../core/rotation/inventory.ts';
import type { RestoredPart, StartSteps } from '../protocol.ts';

const ROLES_WITH_KEYS = ['participant', 'mediator', 'sequencer'];
const STAY_OFFLINE = 'canton.participants.NAME.parameters.connect-to-synchronizers-on-startup = false';

/**
 * A restored participant first replays what its synchronizer has sequenced since the backup. If that needs a package or
 * a key that it lacks, it crashes at every start. So it gets them before it connects.
 */
export function buildStartSteps(parts: readonly RestoredPart[]): StartSteps {
  const nodes = parts.filter(({ role }) => ROLES_WITH_KEYS.includes(role));
  const participants = nodes.filter(({ role }) => role === 'participant');
  if (nodes.length === 0) return { before: [], after: [] };
  const keys = listKnown(nodes, (changes) => changes.keys.join(', '));
  const keyChanges = listKnown(nodes, ({ keyChanges: count }) => count > 0 && formatCount(count, 'key change'));
  const keySteps = [
    step(
      `add each private key that was created since the backup${keys}`,
      'use keys.secret.upload with an exported key, or register_kms_signing_key and register_kms_encryption_key with one in a KMS',
    ),
    step(
      `repeat each owner_to_key_mappings.add_key and remove_key since the backup, in the same order${keyChanges}`,
      'the node has forgotten them, and its synchronizer would silently reject its next key change',
    ),
  ];
  if (participants.length === 0) return { before: [], after: keySteps };
  const packages = listKnown(
    participants,
    (changes) => changes.packages.length > 0 && describePackages(changes.packages),
  );
  return {
    before: [
      step(
        `keep the participant from connecting, with ${STAY_OFFLINE}, and keep its apps stopped`,
        'if it connects without a package or key that was added since the backup, it crashes at every start',
      ),
    ],
    after: [
      step(
        `upload each DAR that was added since the backup${packages}`,
        'use dars.upload with vetAllPackages = false, because these Daml packages are already approved on the synchronizer',
      ),
      ...keySteps,
      step(
        'connect the participant with synchronizers.reconnect_all, and start its apps',
        'then turn connect-to-synchronizers-on-startup on again',
      ),
    ],
  };
}

const step = (action: string, why: string): Command => ({ run: `# ${action}`, why });

/** Only a newer backup or a database that still answers shows a change, so there may be more. */
function listKnown(parts: readonly RestoredPart[], describe: (changes: Changes) => string | false): string {
  const known = parts.flatMap(({ component, changes }) => {
    const text = changes && describe(changes);
    return text ? `${text} of ${component}` : [];
  });
  return known.length === 0 ? '' : `, at least ${known.join(' and ')}`;
}
