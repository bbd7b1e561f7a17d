/** What must not compile. */
import { NODE_PROPS, type PropTable } from '#lib/construct/prop-table.ts';
import type { NodeProps } from '#lib/props.ts';

// @ts-expect-error the optional prop `added` has no row
export const withoutRow: PropTable<NodeProps & { readonly added?: string }> = NODE_PROPS;
