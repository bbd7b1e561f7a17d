import { WriteRefused } from '../errors.ts';
import type { KeptNode } from './node.ts';

/** A connection that writes for a node. */
export interface Writer {
  /** Whether the other side still answers. */
  isAlive(): Promise<boolean>;
  end(): void;
}

/** Lets one connection at a time write for each node. */
export class Writers {
  readonly #present = new Map<KeptNode, Writer>();
  /** By node: one newcomer at a time. */
  readonly #doors = new Map<KeptNode, Promise<void>>();

  /** Resolves when this is the only writer of the node. Rejects with `WriteRefused` while another one lives. */
  admit(writer: Writer, node: KeptNode): Promise<void> {
    const turn = (this.#doors.get(node) ?? Promise.resolve()).then(async () => {
      const present = this.#present.get(node);
      if (present !== undefined && (await present.isAlive()))
        throw new WriteRefused(
          `another node is connected as ${node.name}`,
          'Two nodes with one database lose funds: stop one of them, for good.',
        );
      present?.end();
      this.#present.set(node, writer);
    });
    this.#doors.set(
      node,
      turn.catch(() => undefined),
    );
    return turn;
  }

  isConnected(node: KeptNode): boolean {
    return this.#present.has(node);
  }

  forget(writer: Writer): void {
    for (const [node, present] of this.#present) if (present === writer) this.#present.delete(node);
  }
}
