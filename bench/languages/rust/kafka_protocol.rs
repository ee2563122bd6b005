// The part of main.rs for the crate kafka-protocol.

use kafka_protocol::{messages::*, protocol::*};

fn job<M: Decodable + Encodable + 'static>(b: Vec<u8>, version: i16, sum: impl Fn(&M) -> u64 + 'static) -> Job {
    let body = Bytes::from(b.clone());
    let m = M::decode(&mut body.clone(), version).unwrap();
    Job {
        read: Box::new(move || sum(&M::decode(&mut body.clone(), version).unwrap())),
        write: Box::new(move |out| m.encode(out, version).unwrap()),
        want: b,
    }
}

macro_rules! inner {
    ($($t:ty)*) => {$(impl Value for $t { fn value(&self) -> u64 { self.0.value() } })*};
}
inner!(BrokerId ProducerId GroupId TopicName TransactionalId);

impl Value for StrBytes {
    fn value(&self) -> u64 {
        self.as_str().value()
    }
}

fn uuid(x: &uuid::Uuid) -> u64 {
    let (high, low) = x.as_u64_pair();
    high.wrapping_add(low)
}

/// Verifies and reads a record batch, or builds it.
fn batch_job(b: Vec<u8>) -> Job {
    use kafka_protocol::records::*;
    let body = Bytes::from(b.clone());
    let decode = move || RecordBatchDecoder::decode(&mut body.clone()).unwrap().records;
    let (records, options) = (decode(), RecordEncodeOptions { version: 2, compression: Compression::None });
    let sum = |r: &Record| {
        let headers: u64 = r.headers.iter().map(|(key, value)| key.len() as u64 + size(value)).sum();
        (r.offset + r.timestamp) as u64 + size(&r.key) + size(&r.value) + headers
    };
    Job {
        read: Box::new(move || decode().iter().map(sum).sum()),
        write: Box::new(move |out| RecordBatchEncoder::encode(out, &records, &options).unwrap()),
        want: b,
    }
}
