// The part of main.rs for the crate krabka-protocol, with its types that borrow from the frame.

use krabka_protocol::{borrowed::*, primitives::uuid::Uuid, DecodeBorrow, Encode};

fn job<M: DecodeBorrow<'static> + Encode>(b: Vec<u8>, version: i16, sum: impl Fn(&M) -> u64 + 'static) -> Job {
    let body: &'static [u8] = b.clone().leak();
    let m = M::decode_borrow(&mut { body }, version).unwrap();
    Job {
        read: Box::new(move || sum(&M::decode_borrow(&mut { body }, version).unwrap())),
        write: Box::new(move |out| m.encode(out, version).unwrap()),
        want: b,
    }
}

impl Value for String {
    fn value(&self) -> u64 {
        self.as_str().value()
    }
}

impl Value for &[u8] {
    fn value(&self) -> u64 {
        self.len() as u64
    }
}

fn uuid(x: &Uuid) -> u64 {
    let bits = u128::from_be_bytes(x.0);
    ((bits >> 64) as u64).wrapping_add(bits as u64)
}

/// Verifies and reads a record batch, or builds it.
fn batch_job(b: Vec<u8>) -> Job {
    use krabka_protocol::records::{RecordBatch, RecordBatchBorrowed};
    let body = b.clone();
    let owned = RecordBatch::decode_batch(&mut &body[..]).unwrap();
    let read = move || {
        let batch = RecordBatchBorrowed::decode_borrow(&mut &body[..], 0).unwrap();
        let base = batch.header().base_offset.get() + batch.header().base_timestamp.get();
        batch.iter().map(|r| {
            let r = r.unwrap();
            let headers: u64 = r.headers.iter().map(|h| h.key.len() as u64 + size(&h.value)).sum();
            (base + r.offset_delta as i64 + r.timestamp_delta) as u64 + size(&r.key) + size(&r.value) + headers
        }).sum()
    };
    // This leaves the batch in its own buffer, as kafkawire does. Encoding into out would copy it.
    let write = move |out: &mut BytesMut| *out = owned.encode_to_bytes().unwrap().into();
    Job { read: Box::new(read), write: Box::new(write), want: b }
}
