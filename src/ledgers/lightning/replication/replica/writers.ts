import { WriteRefused } from '../errors.ts';
import type { ReplicatedNode } from './node.ts';

/** A connection that writes for a node. */
export interface Writer {
  /** Whether the client still answers. */
  isAlive(): Promise<boolean>;
  end(): void;
}

/** Lets one connection at a time write for each node. */
export class Writers {
  readonly #present = new Map<ReplicatedNode, Writer>();
  /** Serializes the admission of new writers for each node. */
  readonly #admissionQueues = new Map<ReplicatedNode, Promise<void>>();

  /** Resolves when this is the node's only writer. Rejects with `WriteRefused` while another one is alive. */
  registerAsOnlyWriter(writer: Writer, node: ReplicatedNode): Promise<void> {
    const admission = (this.#admissionQueues.get(node) ?? Promise.resolve()).then(async () => {
      const present = this.#present.get(node);
      if (present !== undefined && (await present.isAlive()))
        throw new WriteRefused(
          `another node is connected as ${node.name}`,
          'Two nodes with one database lose funds: stop one of them, for good.',
        );
      present?.end();
      this.#present.set(node, writer);
    });
    this.#admissionQueues.set(
      node,
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller gets the failure, and this only orders the queue
      admission.catch(() => undefined),
    );
    return admission;
  }

  isConnected(node: ReplicatedNode): boolean {
    return this.#present.has(node);
  }

  remove(writer: Writer): void {
    for (const [node, present] of this.#present) if (present === writer) this.#present.delete(node);
  }
}
