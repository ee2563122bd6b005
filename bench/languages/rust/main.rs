//! The worker for the crate that a feature selects: ../worker.go says what it does. reads.rs is generated.

use bytes::{Buf, Bytes, BytesMut};
use std::hint::black_box;
use std::io::{stdin, BufRead};
use std::panic::{catch_unwind, set_hook};

#[cfg(feature = "kafka-protocol")]
include!("kafka_protocol.rs");
#[cfg(feature = "krabka-protocol")]
include!("krabka.rs");
include!("reads.rs");

/// Reads and writes a frame.
struct Job {
    read: Box<dyn Fn() -> u64>,
    write: Box<dyn Fn(&mut BytesMut)>,
    want: Vec<u8>,
}

fn main() {
    // worker FRAMES
    let frames = std::fs::read_to_string(std::env::args().nth(1).unwrap()).unwrap();
    let mut out = BytesMut::with_capacity(1 << 20);
    set_hook(Box::new(|_| ()));
    let jobs: Vec<Option<Job>> = frames.lines().map(|line| {
        let (message, digits) = line.split_once(": ").unwrap();
        let body: Vec<u8> = (0..digits.len()).step_by(2).map(|i| u8::from_str_radix(&digits[i..i + 2], 16).unwrap()).collect();
        let tried = catch_unwind(|| {
            let j = if message == "RecordBatch" { batch_job(body) } else { find(message, body) };
            (j.read)();
            j
        });
        let Ok(j) = tried else {
            println!("! unknown");
            return None;
        };
        out.clear();
        (j.write)(&mut out);
        if out[..] != j.want[..] {
            println!("! writes other bytes");
            return None;
        }
        println!("{}", (j.read)());
        Some(j)
    }).collect();
    let mut start = 0;
    for line in stdin().lock().lines() {
        let line = line.unwrap();
        let words: Vec<&str> = line.split(' ').collect();
        let chosen: Vec<&Job> = words[2..].iter().map(|w| jobs[w.parse::<usize>().unwrap()].as_ref().unwrap()).collect();
        // Each line writes to another place in a page of memory: the worker in Go says why.
        start = (start + 320) % 4096;
        let mut out = BytesMut::with_capacity(1 << 20);
        out.resize(start, 0);
        out.advance(start);
        let (read, mut sum) = (words[0] == "read", 0u64);
        for _ in 0..words[1].parse::<u64>().unwrap() {
            sum = 0;
            for j in &chosen {
                if read {
                    sum = sum.wrapping_add((j.read)());
                } else {
                    out.clear();
                    (j.write)(&mut out);
                    black_box(&out);
                }
            }
        }
        println!("{sum}");
    }
}

// The functions below turn a value into a number, as the workers in other languages do.

trait Value {
    fn value(&self) -> u64;
}

macro_rules! values {
    ($($t:ty)*) => {$(impl Value for $t { fn value(&self) -> u64 { *self as i64 as u64 } })*};
}
values!(i8 i16 i32 i64 u16 u32 f64);

impl Value for &str {
    fn value(&self) -> u64 {
        self.as_bytes().last().map_or(0, |&b| self.len() as u64 + b as u64)
    }
}

impl Value for Bytes {
    fn value(&self) -> u64 {
        self.len() as u64
    }
}

impl<T: Value> Value for Option<T> {
    fn value(&self) -> u64 {
        self.as_ref().map_or(0, T::value)
    }
}

fn number(x: &impl Value) -> u64 {
    x.value()
}

use {number as size, number as text};

fn flag(x: &bool) -> u64 {
    *x as u64
}

trait Array<T> {
    fn all(&self) -> &[T];
}

impl<T> Array<T> for Vec<T> {
    fn all(&self) -> &[T] {
        self
    }
}

impl<T> Array<T> for Option<Vec<T>> {
    fn all(&self) -> &[T] {
        self.as_deref().unwrap_or_default()
    }
}

fn all<T>(x: &impl Array<T>) -> &[T] {
    x.all()
}
