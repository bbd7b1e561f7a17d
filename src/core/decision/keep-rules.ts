import {
  keepDamagedInUse,
  keepHeldRemains,
  keepIfWantedWhole,
  keepRemainsWithHistory,
  keepRepairable,
  keepUntilGivenUp,
  keepUntilNewerIsWhole,
} from './rules/damage.ts';
import {
  keepForEachDatabase,
  keepHistoryByArrival,
  keepJustCopied,
  keepProtectedCopies,
  keepWithoutManifest,
} from './rules/distrust.ts';
import {
  keepAllWhileUnreadable,
  keepChosenByRestore,
  keepEarlierIdentities,
  keepEarlierRecipients,
  keepNewestOfPresent,
  keepNewestOpened,
  keepNewestRead,
  keepNewestTested,
  keepNewestWhole,
  keepNewestWithFilesRead,
  keepUntilNewerIsRead,
} from './rules/last-good.ts';
import { keepGapClosers, keepHistory, keepUntilReplacementIsRead } from './rules/ledger.ts';
import { keepBeforeIdentityChange, keepByReceivedSlot, keepIdentitiesOfLater } from './rules/machine.ts';
import {
  keepBeforeStandstill,
  keepFutureDated,
  keepHeld,
  keepInUse,
  keepNewestInOrder,
  keepNewestWithIdentities,
  keepPinned,
  keepUnknownOrder,
  keepWhileFirstVaultDoes,
} from './rules/needed.ts';
import {
  keepAllWithoutOwnPolicy,
  keepAllWithoutPolicy,
  keepByDataTime,
  keepLongTerm,
  keepLongTermBeforePause,
  keepNewestExtra,
  keepRecent,
  keepRecentBeforePause,
} from './rules/policy.ts';

/** A backup stays if any of these rules keeps it. `spec/retention.md` has a row for each, under its name. */
export const KEEP_RULES = {
  /** The policy's recent backups, and those that somebody needs. The gaps between these are closed. */
  anchors: {
    keepAllWithoutPolicy,
    keepNewestExtra,
    keepRecent,
    keepRecentBeforePause,
    keepNewestWithIdentities,
    keepNewestInOrder,
    keepUnknownOrder,
    keepPinned,
    keepInUse,
    keepFutureDated,
    keepProtectedCopies,
    keepJustCopied,
    keepWithoutManifest,
  },

  /** These anchor no gap: closing the gaps between yearly backups would keep one of every month. */
  additions: {
    keepLongTerm,
    keepLongTermBeforePause,
    keepHeld,
    keepAllWithoutOwnPolicy,
    keepHistory,
    keepHistoryByArrival,
    keepForEachDatabase,
  },

  gaps: { keepGapClosers },

  byReceipts: { keepByDataTime, keepBeforeStandstill, keepByReceivedSlot },

  waiting: { keepUntilReplacementIsRead },

  damage: { keepUntilGivenUp, keepIfWantedWhole, keepDamagedInUse },

  firstVault: { keepWhileFirstVaultDoes },

  /** Neither a policy nor `prune --damaged` overrides these. */
  safeguards: {
    keepNewestWhole,
    keepNewestOfPresent,
    keepChosenByRestore,
    keepNewestOpened,
    keepNewestRead,
    keepNewestWithFilesRead,
    keepUntilNewerIsRead,
    keepNewestTested,
    keepEarlierRecipients,
    keepEarlierIdentities,
    keepBeforeIdentityChange,
    keepIdentitiesOfLater,
    keepAllWhileUnreadable,
    keepUntilNewerIsWhole,
    keepRepairable,
  },

  /** What is left of a backup that was given up. It raises no alarm. */
  remains: { keepHeldRemains, keepRemainsWithHistory },
} as const;

/** The only rules that keep a backup which `prune --forget` names, whether it is whole or not. */
export const RULES_AGAINST_FORGETTING = {
  keepPinned,
  keepHeld,
  keepInUse,
  keepWhileFirstVaultDoes,
  keepAllWhileUnreadable,
} as const;
