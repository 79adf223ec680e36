/** The prompt of `npm run cluster`, with the old name of its class. */
export * from '../../../programs/cluster/prompt.ts';
export {
  /** @deprecated Use `ClusterPrompt`. */
  ClusterPrompt as Prompt,
} from '../../../programs/cluster/prompt.ts';
