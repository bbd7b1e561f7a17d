export type { Json } from '../../core/json.ts';
