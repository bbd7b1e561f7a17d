import type { AnyNode } from '#config/nodes.ts';
import { isArchive } from '#config/sets/archives.ts';
import { type Setting, setting } from '#core/checks/remedy.ts';

/** An archive is no node of the user's config: its keys are under `archive`. */
export const getNodeSetting = (node: AnyNode, key: string): Setting =>
  setting(isArchive(node) ? `archive.${key}` : key);
