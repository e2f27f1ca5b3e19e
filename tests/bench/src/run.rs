//! All rounds of all cases.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;

use crate::load::Clients;
use crate::meter::Meter;
use crate::options::Options;
use crate::results::CaseResult;
use crate::scenarios::{Case, Sample};
use crate::servers::{Place, Server};
use crate::stop;

pub(crate) struct Runner<'a> {
    pub(crate) place: Place,
    /// The core of the load generator.
    pub(crate) load_core: usize,
    pub(crate) config: Arc<ClientConfig>,
    /// The floor first.
    pub(crate) servers: Vec<Server>,
    pub(crate) options: &'a Options,
}

impl Runner<'_> {
    /// About how long these cases take, without repetitions.
    pub(crate) fn duration(&self, cases: &[Case]) -> Duration {
        let all = cases.iter().flat_map(|case| {
            let servers = self.servers_for(*case);
            servers.map(|server| server.startup() + case.duration(self.options.time()))
        });
        all.sum::<Duration>() * self.options.rounds as u32
    }

    fn servers_for(&self, case: Case) -> impl Iterator<Item = &Server> {
        // Other servers need minutes for a fan-out of large messages.
        let first_size = self.options.sizes.bytes.first().copied();
        let is_further_size = matches!(case, Case::Fanout(it) if Some(it.bytes) != first_size);
        let is_wanted = move |it: &&Server| !is_further_size || it.speaks_mles();
        self.servers
            .iter()
            .filter(move |it| it.supports(case))
            .filter(is_wanted)
    }

    /// Measures all servers in turn, in each round. An error means that a signal has come.
    pub(crate) fn run(&self, case: Case) -> io::Result<CaseResult> {
        let servers: Vec<_> = self.servers_for(case).collect();
        let mut samples = vec![vec![]; servers.len()];
        for _ in 0..self.options.rounds {
            for (server, samples) in servers.iter().zip(&mut samples) {
                let sample = self.undisturbed(case, server);
                stop::check()?;
                samples.push(sample.map_err(|error| error.to_string()));
            }
        }
        let names = servers.iter().map(|server| server.name.clone());
        Ok(CaseResult::new(case, names.zip(samples).collect()))
    }

    /// Repeats a measurement while others take too much.
    fn undisturbed(&self, case: Case, server: &Server) -> io::Result<Sample> {
        let mut sample = self.measure(case, server)?;
        for _ in 0..self.options.repeat {
            if !sample.usage.disturbed() {
                break;
            }
            let again = self.measure(case, server)?;
            if again.usage.taken() < sample.usage.taken() {
                sample = again;
            }
        }
        Ok(sample)
    }

    /// Measures a server that has just been started.
    fn measure(&self, case: Case, server: &Server) -> io::Result<Sample> {
        let started = server.start(&self.place, case)?;
        let meter = Meter {
            server: started.process_id,
            cores: [self.place.core, self.load_core],
        };
        let mut clients = Clients::new(started.addresses, server.protocol(), self.config.clone())?;
        case.measure(&mut clients, meter, self.options.time())
    }
}
