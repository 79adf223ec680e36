export { proseColumns } from '../../trace/wrap-columns.ts';
