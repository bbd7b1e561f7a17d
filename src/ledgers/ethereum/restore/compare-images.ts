import { isOlderVersion } from '#core/parsing/versions.ts';
import { DeploymentUnreadable } from '#features/restore/deployment/deployment.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';

export interface NodeDifference {
  readonly text: string;
  readonly remedy: string;
}

export interface ImageQuestion {
  readonly client: Client;
  /** The config's `container.image`, which builds the database. */
  readonly image: string;
  /** The image with which Compose starts the node. */
  readonly serviceImage: string;
  /** Starts the client of one of these images. Undefined if it prints no version. */
  readonly askVersion: (image: string) => Promise<string | undefined>;
}

/**
 * Clients upgrade an older database, but may refuse a newer one, as Besu does by default. Rejects with
 * `DeploymentUnreadable`, or like `askVersion`.
 */
export async function compareImages(question: ImageQuestion): Promise<NodeDifference[]> {
  const { client, image, serviceImage, askVersion } = question;
  if (image === serviceImage) return [];

  const remedy = `Set \`restore.container.image: ${serviceImage}\`, or upgrade the node’s service first.`;
  const [ofImport, ofNode] = await Promise.all([askVersion(image), askVersion(serviceImage)]);
  if (ofImport === undefined || ofNode === undefined)
    throw new DeploymentUnreadable(`${ofNode === undefined ? serviceImage : image} does not tell its version`, remedy);
  if (!isOlderVersion(ofNode, ofImport)) return [];

  const { title } = CLIENT_COMMANDS[client];
  const text = `the node has ${title} ${ofNode}, and may refuse the database that a restore would build with ${ofImport}`;
  return [{ text, remedy }];
}
