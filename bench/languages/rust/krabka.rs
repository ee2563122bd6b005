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
