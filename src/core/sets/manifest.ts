import * as z from 'zod';
import { defineError } from '../errors.ts';
import { ComponentName, Fence, Instant, NetworkName, NodeName, Seq, Sha256, Slot } from '../names.ts';
import { RecordedSchedule } from '../time/recorded-schedule.ts';
import { Verdict } from './positions.ts';
import { Artifact } from './receipts.ts';

/** Why a run was made. Sets with a reason other than `schedule` and `manual` are kept by retention. */
export const Reason = z.enum(['schedule', 'manual', 'pre-revoke', 'pre-upgrade', 'pre-prune', 'config-change']);
export type Reason = z.infer<typeof Reason>;

/** A key's fingerprint: SHA-256 of its SubjectPublicKeyInfo in DER. */
export const Fingerprint = Sha256;

/** Fields that set manifests and chain manifests have in common. */
export const manifestFields = {
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  seq: Seq,
  /** SHA-256 of the bytes of manifest `seq - 1`; null for the first. */
  previous: Sha256.nullable(),
  slot: Slot,
  fence: Fence,
  reason: Reason,
  sealedAt: Instant,
};

/** The feature of a manifest whose components have `after`. A reader without it would find a wrong order. */
export const DELAYED_ORDER = 'delayed-order';

/** Commits a set. Canonical JSON (RFC 8785); the signature of these bytes is a separate file. */
export const Manifest = z.strictObject({
  format: z.literal('ledgerhold/manifest/1'),
  ...manifestFields,
  /** The features that a reader must know. */
  requires: z.array(z.literal(DELAYED_ORDER)).min(1).optional(),
  /** Seconds between the start of the first capture and the start of the last, by the capturing machine's clock. */
  spreadSeconds: z.int().min(0),
  /** Waves in the order of the captures. */
  waves: z.array(z.array(ComponentName).min(1)).min(1),
  /** All pairs [before, after] of components that the protocol needs. */
  order: z.array(z.tuple([ComponentName, ComponentName])),
  components: z
    .array(
      z.strictObject({
        component: ComponentName,
        role: z.string(),
        /** This component's only source. Default: every component that its role reads from. */
        reads: ComponentName.optional(),
        /** Further components that it follows, besides those of the protocol's order. */
        after: z.array(ComponentName).min(1).optional(),
        start: z.strictObject({ key: z.string(), sha256: Sha256 }),
        end: z.strictObject({ key: z.string(), sha256: Sha256 }),
        artifacts: z.array(Artifact.pick({ key: true, size: true, sha256: true })).min(1),
      }),
    )
    .min(1),
  /** The result of checking the positions against the protocol's invariants. A violated set is never sealed. */
  verdict: Verdict,
  /** The schedule that held when the run began. */
  schedule: RecordedSchedule.optional(),
  /** Facts from the protocol, such as the synchronizer and versions. Never a secret. */
  facts: z.record(z.string(), z.string()),
  /** Fingerprint of the signing key. */
  signer: Fingerprint,
});
export type Manifest = z.infer<typeof Manifest>;

/** Part of the format: in a tombstone of any release, a reason that begins so means that the backup was lost. */
export const GIVEN_UP_PREFIX = 'damaged: ';

/** Says that retention has removed a set's artifacts, so they are not reported as missing. Signed. */
export const Tombstone = z.strictObject({
  format: z.literal('ledgerhold/tombstone/1'),
  network: NetworkName,
  node: NodeName,
  seq: Seq,
  manifest: Sha256,
  expiredAt: Instant,
  reasons: z.array(z.string()).min(1),
  removed: z.array(Artifact.pick({ key: true, size: true, sha256: true })),
  signer: Fingerprint,
});
export type Tombstone = z.infer<typeof Tombstone>;

/**
 * The newest manifest of a node has changed since it was stored. A new manifest would cite it, so nothing is sealed.
 */
export const ChainDamaged = defineError('ChainDamaged', 'violation');

/** One version of a slot's lease: `leases/<node>/<slot>/<n>.json`. Whoever writes version n first wins. */
export const Lease = z.strictObject({
  format: z.literal('ledgerhold/lease/1'),
  node: NodeName,
  slot: Slot,
  /** Node, slot and version must match the key, so that a moved lease is detected. */
  n: z.int().min(1),
  fence: Fence,
  /** SHA-256 of this document without this field. Leases are not signed, so this shows damage. */
  check: Sha256,
  /** The number of the newest manifest when this attempt claimed the slot, or 0. The slot's own gets a higher one. */
  head: z.int().min(0),
  /** The holder: the ARN of an execution, or host, boot id, process and its start time. */
  holder: z.string(),
  at: Instant,
  expiresAt: Instant,
  /** `held` while the run works. `sealed` and `failed` end the lease before it expires. */
  state: z.enum(['held', 'sealed', 'failed']),
  /** For `failed`: the error. */
  error: z.strictObject({ name: z.string(), message: z.string(), remedy: z.string().optional() }).optional(),
});
export type Lease = z.infer<typeof Lease>;
