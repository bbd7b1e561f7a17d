import type { Manifest } from '../sets/manifest.ts';
import type { Reading } from '../sets/positions.ts';
import type { Finding } from '../verify/proof.ts';

export type BackupParts = Pick<Manifest, 'facts' | 'components'>;

/** One way to store a component's data. `docs/kinds.md` is generated from these answers. */
export interface BackupKind {
  /** Such as `volume snapshot`. */
  readonly title: string;
  /** Where the data is, after "in". */
  readonly place: string;
  /** The values of `Artifact.content` that it stores. */
  readonly contents: readonly string[];
  /** The id of a component's data. Undefined if the component is of another kind. */
  findId(backup: BackupParts, part: BackupParts['components'][number]): string | undefined;
  ownsId(id: string): boolean;
  /** Who says whether the data exists, and deletes it. `janitor`: a `VolumeJanitor` for a place in the config. */
  readonly keptBy: 'vault' | 'janitor' | 'aws';
  /** Who reads every byte. `repository`: a `RepositoryReader`. */
  readonly readBy: 'vault' | 'repository' | 'nobody';
  /** What a restore test does with the data. */
  readonly test: 'load' | 'open' | 'recover' | 'aws' | 'none';
  /** How the data gets to the second vault. */
  readonly copy: 'files' | 'aws' | 'none';
  /** Names the full backup. Ids with the same one sort by age, and each builds on those before it. */
  getBase?(id: string): string;
  /** Present if the vault has only a reference. The operator's key then opens only that. */
  readonly outside?: {
    /** Which key opens the data. */
    readonly key: string;
    /** The reference is a manifest that a recovery applies, so `restore --only` extracts it. */
    readonly isManifest?: true;
    /** What `verify` cannot show. */
    readonly claim: { readonly code: string; readonly text: string };
    /** The code of the finding that its place does not answer. */
    readonly unseenCode: string;
    /** The violation for data that its place does not list, or lists as unusable. */
    describeLoss(id: string, components: string, isListed: boolean): Finding;
    /** Reads the positions in the reference, unless the ledger does. */
    readonly parseReading?: (bytes: Uint8Array) => Reading;
  };
}
