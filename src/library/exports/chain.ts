/** The links of the chain, and the state that results from applying them. */
export {
  askerOf,
  type ChainState,
  type ClientLink,
  isLease,
  isUpdate,
  type LeaseLink,
  type Link,
  type LinkId,
  type ReadLink,
  type RememberedRequest,
  type RequestId,
  type RequestStatus,
  type UpdateLink,
  type UpdateWithRequestId,
} from '../../chain.ts';
